/* SPDX-License-Identifier: Apache-2.0 */
/* Exits with 0 if libraft leaves received entries where the caller has put them, as release 0.22.1 does. Its
 * development branch has the same version number, but copies them and leaves configurations to the caller. */
#include <raft.h>

int main(void)
{
    static struct raft follower;
    struct raft_update update;
    struct raft_event start = {.type = RAFT_START, .start = {.term = 1, .start_index = 1}};
    struct raft_entry entry = {.term = 1, .type = RAFT_COMMAND};
    struct raft_message append = {.type = RAFT_APPEND_ENTRIES, .server_id = 2, .server_address = "2"};
    struct raft_event receive = {.type = RAFT_RECEIVE, .receive = {&append}};
    entry.buf = (struct raft_buffer){raft_calloc(1, 8), 8};
    entry.batch = entry.buf.base;
    append.append_entries.term = 1;
    append.append_entries.entries = &entry;
    append.append_entries.n_entries = 1;
    if (raft_init(&follower, NULL, NULL, 1, "1") || raft_step(&follower, &start, &update) ||
        raft_step(&follower, &receive, &update))
        return 1;
    return !(update.flags & RAFT_UPDATE_ENTRIES) || update.entries.batch != &entry;
}
