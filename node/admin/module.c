/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/module.h"

#include "node/schema/section.h"
#include "proto/base/check.h"

static const struct admin_module *const *modules;
static size_t modules_n;
static const struct setting_section *module_sections[SECTIONS_MAX + 1];

void modules_set(const struct admin_module *const *list)
{
    modules = list;
    for (modules_n = 0; list[modules_n]; modules_n++)
        CHECK(modules_n < MODULES_MAX);
    size_t n = 0;
    modules_each (m)
        for (size_t i = 0; i < MODULE_TABLES_MAX && m->sections[i]; i++) {
            CHECK(n < SECTIONS_MAX);
            module_sections[n++] = m->sections[i];
        }
    module_sections[n] = NULL;
}

const struct setting_section *const *sections_list(void)
{
    CHECK(modules);
    return module_sections;
}

const struct admin_module *const *modules_list(void)
{
    CHECK(modules);
    return modules;
}

static size_t module_index(const struct admin_module *m)
{
    size_t i = 0;
    while (i < modules_n && modules[i] != m)
        i++;
    CHECK(i < modules_n);
    return i;
}

void *module_state(const struct admin_env *env, const struct admin_module *m)
{
    return env->module_states[module_index(m)];
}

void module_state_set(struct admin_env *env, const struct admin_module *m, void *state)
{
    env->module_states[module_index(m)] = state;
}

void modules_prepare(struct admin_env *env)
{
    modules_each (m)
        if (m->prepare)
            m->prepare(env);
}

void modules_start(struct admin_env *env)
{
    for (size_t i = 0; i < modules_n; i++)
        if (modules[i]->start)
            env->module_states[i] = modules[i]->start(env);
}

void modules_ready(struct admin_env *env)
{
    modules_each (m)
        if (m->ready)
            m->ready(env);
}

void modules_finish(struct admin_env *env)
{
    for (size_t i = modules_n; i--;)
        if (modules[i]->finish)
            modules[i]->finish(env);
}

void modules_stop(struct admin_env *env)
{
    for (size_t i = modules_n; i--;)
        if (modules[i]->stop)
            modules[i]->stop(env);
}

void modules_free(struct admin_env *env)
{
    for (size_t i = modules_n; i--;) {
        if (modules[i]->free)
            modules[i]->free(env);
        env->module_states[i] = NULL;
    }
}
