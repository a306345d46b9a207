/* SPDX-License-Identifier: Apache-2.0 */
#include "node/kit/skew.h"

enum {
    SAME_MS = 1000,
    EXACT_MS = 25, /* a way there and back: times that go from node to node are not shifted by it each time */
    DRIFT = 5000,  /* two clocks part by one in so many at most */
};

struct skew skew_of(uint64_t theirs_ms, uint64_t ours_ms, uint64_t within_ms)
{
    const int64_t least = (int64_t)(theirs_ms - ours_ms), most = (int64_t)(theirs_ms - ours_ms + within_ms);
    struct skew s = {.ahead_ms = (uint64_t)least, .doubt_ms = within_ms};
    if (least < SAME_MS && most > -SAME_MS && most >= least)
        s = (struct skew){.doubt_ms = (uint64_t)(most > -least ? most : -least)};
    s.doubt_ms = s.doubt_ms < EXACT_MS ? 0 : s.doubt_ms;
    return s;
}

struct skew skew_best(struct skew before, uint64_t age_ms, struct skew now)
{
    const uint64_t ahead_ms = before.ahead_ms - now.ahead_ms,
                   apart_ms = (int64_t)ahead_ms < 0 ? 0 - ahead_ms : ahead_ms;
    before.doubt_ms += age_ms / DRIFT;
    return before.doubt_ms < now.doubt_ms && apart_ms <= before.doubt_ms + now.doubt_ms ? before : now;
}
