/* SPDX-License-Identifier: Apache-2.0 */
/* Compares how a cluster treats each key with the record of release 0.4.0, keys-0.4.0.txt. */
#include "node/app/setting_info.h"

#include "node/app/config/settings.h"
#include "node/core/history/definition.h"
#include "proto/base/check.h"
#include "tests/unit/app/config_fixture.h"

#include <fnmatch.h>

enum { RECORD_LINE_MAX = 400 };

static struct config *load_with(const char *key, json_t *value)
{
    static const char *const env[] = {"HOME=/nonexistent", NULL};
    json_t *stored = json_pack("{s{ss} so}", "histories.kept", "topic", "t", key, value);
    struct config_report report;
    config_report_init(&report);
    struct config *conf = config_load(
        &(struct config_source){.env = env, .files = CONFIG_FILES_IGNORED, .stored = stored}, &report);
    assert_non_null(conf);
    config_report_fini(&report);
    json_decref(stored);
    return conf;
}

static const char *closed_by_failure(const char *key)
{
    struct config *conf = load_with(key, json_null());
    const char *closed = conf->authorization.denies_all                                ? "topics"
                         : !config_listener_find(conf, "tcp:default")->allow_anonymous ? "logins"
                         : !config_listener_find(conf, "wss:default")->allow_anonymous ? "listener"
                         : settings_of(conf).histories->readers                        ? "readers"
                                                                                       : "nothing";
    config_free(conf);
    return closed;
}

/* Only a value that is no default is compared, so each key gets one. */
static const struct admin_setting *settings_all_given(struct config *conf, size_t *n)
{
    for (struct config_item *item = conf->items; item < conf->items + conf->items_n; item++) {
        item->origin = CONFIG_FROM_FILE;
        item->text = "given";
        item->is_auto = false;
    }
    return settings_in_force(conf, conf, conf->arena, n);
}

static void traits_write(char out[RECORD_LINE_MAX], const struct admin_setting *all, size_t n,
                         const char *key)
{
    struct admin_setting m = {0};
    for (size_t i = 0; i < n; i++)
        if (strcmp(all[i].key, key) == 0)
            m = all[i];
    snprintf(out, RECORD_LINE_MAX, "%s%s%s%s| %.*s", m.compared ? "compared " : "",
             m.is_compared_since_0_3 ? "by_0.3 " : "", m.decides_access ? "access " : "",
             m.is_copied_at_join ? "copied " : "", m.read_only ? (int)strcspn(m.read_only, ":,") : 1,
             m.read_only ? m.read_only : "-");
}

/* These keys control access, but closed nothing in 0.4.0. */
static const char *corrected(const char *key, const char *closed)
{
    static const char *const corrections[][2] = {{"mqtt.use_username_as_clientid", "logins"},
                                                 {"plugins.*", "logins"},
                                                 {"user_sources", "topics"},
                                                 {"histories", "readers"}};
    for (size_t i = 0; i < array_len(corrections); i++)
        if (fnmatch(corrections[i][0], key, 0) == 0)
            return corrections[i][1];
    return closed;
}

static void keys_are_treated_as_in_0_4_0(void **state)
{
    char key[CONFIG_PATH_MAX], closed[16], recorded[RECORD_LINE_MAX], traits[RECORD_LINE_MAX];
    FILE *record = fopen(COVEY_SOURCE_DIR "/tests/unit/app/keys-0.4.0.txt", "re");
    struct config *conf = load_with("listeners.wss.default", json_object());
    size_t n, lines = 0;
    const struct admin_setting *all = settings_all_given(conf, &n);
    (void)state;
    assert_non_null(record);
    for (; fscanf(record, " %191s closes=%15s %399[^\n]", key, closed, recorded) == 3; lines++) {
        traits_write(traits, all, n, key);
        if (strcmp(traits, recorded) != 0 || strcmp(closed_by_failure(key), corrected(key, closed)) != 0)
            fail_msg("%s closes=%s %s", key, closed_by_failure(key), traits);
    }
    assert_true(feof(record) && lines > 0);
    fclose(record);
    config_free(conf);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(keys_are_treated_as_in_0_4_0)};
    modules_set(covey_modules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
