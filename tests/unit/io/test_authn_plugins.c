/* SPDX-License-Identifier: Apache-2.0 */
/* Logins that plugins check. Each call is finished at once, as another thread may do. */
#include "node/core/access/vet.h"
#include "node/core/mail.h"
#include "node/core/settings.h"
#include "node/io/access/authn.h"
#include "node/plugins/hooks/plugins.h"
#include "proto/base/check.h"

#include <pthread.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <cmocka.h>

enum { RELOADS = 20000 };

static const struct authn_conf conf = {
    .jwt = {.secret_file = "", .public_key_file = "", .jwks_file = "", .username_claim = "", .acl_claim = ""},
    .http.server.url = "",
    .threads = 1};
static atomic_bool has_reloaded;

static bool on_checks_clients(void *ctx)
{
    (void)ctx;
    return true;
}

static void on_call(void *ctx, struct plugin_call *call)
{
    (void)ctx;
    call->verdict = PLUGIN_DENY;
    call->done(call);
}

static void on_flush(void *ctx, uint32_t shard)
{
    (void)ctx, (void)shard;
}

static void on_post(void *ctx, uint32_t shard, struct mailbag *bag)
{
    (void)ctx, (void)shard;
    mailbag_free(bag);
}

static struct authn *authn_started(void)
{
    static const struct plugin_ops plugins = {
        .call = on_call, .checks_clients = on_checks_clients, .flush = on_flush};
    struct authn_conf first = conf;
    struct authn *a;
    first.plugins = &plugins;
    assert_true(sodium_init() >= 0);
    assert_int_equal(authn_new(&a, &first), OK);
    assert_int_equal(authn_start(a, on_post, NULL), OK);
    return a;
}

static enum vet_verdict login_ask(struct authn *a)
{
    static const struct settings listener = {.listener = "tcp:default", .vet = {1, {VET_PLUGINS}, false}};
    uint32_t *is_gone;
    return authn_ops(a)->ask(a, &(struct vet_ask){.settings = &listener}, &(struct vet_answer){0}, &is_gone);
}

/* AddressSanitizer finds a use of the login after its answer. */
static void a_login_is_not_used_after_plugins_have_got_it(void **state)
{
    struct authn *a = authn_started();
    (void)state;
    assert_int_equal(login_ask(a), VET_WAIT);
    authn_stop(a);
    authn_free(a);
}

/* As the configuration of a reload, `conf` has no plugins. */
static void *reloads_run(void *authn)
{
    for (uint32_t i = 0; i < RELOADS; i++) {
        struct authn_files *files;
        CHECK(authn_read(authn, &conf, &files, NULL) == OK);
        authn_set(authn, &conf, files);
    }
    has_reloaded = true;
    return NULL;
}

static void plugins_are_asked_about_every_login_during_reloads(void **state)
{
    struct authn *a = authn_started();
    pthread_t admin;
    uint32_t unasked = 0;
    (void)state;
    assert_int_equal(pthread_create(&admin, NULL, reloads_run, a), 0);
    while (!has_reloaded)
        unasked += login_ask(a) != VET_WAIT;
    pthread_join(admin, NULL);
    authn_stop(a);
    authn_free(a);
    assert_int_equal(unasked, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_login_is_not_used_after_plugins_have_got_it),
                                       cmocka_unit_test(plugins_are_asked_about_every_login_during_reloads)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
