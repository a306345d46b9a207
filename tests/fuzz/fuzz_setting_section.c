/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/secrets/setting_section.h"

#include "node/app/config/config_section.h"
#include "node/app/modules.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* A line with the key of a section, and then its JSON. Whatever is stored, the node has a configuration. */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void start_with(const char *key, const json_t *state)
{
    static const char *const env[] = {"HOME=/nonexistent", NULL};
    json_t *stored = json_pack("{so}", key, setting_section_whole(state));
    struct config_report report;
    CHECK(stored != NULL);
    config_report_init(&report);
    struct config *conf = config_load(
        &(struct config_source){.env = env, .files = CONFIG_FILES_IGNORED, .stored = stored}, &report);
    CHECK(conf != NULL);
    config_free(conf);
    config_report_fini(&report);
    json_decref(stored);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    modules_set(covey_modules);
    const uint8_t *newline = size ? memchr(data, '\n', size) : NULL;
    if (!newline)
        return 0;
    const size_t key_n = (size_t)(newline - data);
    char *key = mem_dup(data, key_n);
    json_t *section = json_loadb((const char *)newline, size - key_n, 0, NULL), *state = NULL;
    if (setting_section_kind(key) != SECTION_NONE && json_is_object(section))
        state = setting_section_state(key, section, NULL, config_section_key_is_secret, NULL);
    if (state)
        start_with(key, state);
    json_decref(state);
    json_decref(section);
    free(key);
    return 0;
}
