/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_build.h"
#include "node/app/config/config_records.h"
#include "node/plugins/supervisor/conf.h"
#include "node/rules/admin/records.h"
#include "proto/base/check.h"

/* Validates the records of the configuration (config_records.h), and reports each problem with its line. */

enum { WARNINGS_MAX = 20 }; /* leaves room in the report for errors */

struct checker {
    struct config_build *b;
    const struct config_item *item; /* holds the records that are being checked */
    struct schema_report report;
    size_t warnings;
};

static void on_problem(void *ctx, const struct schema_problem *p)
{
    struct checker *c = ctx;
    struct config_report *to = c->b->report;
    bool is_error = p->level >= c->report.refuses_from;
    if (!is_error && c->warnings++ >= WARNINGS_MAX)
        return;
    const char *where =
        config_report_is_full(to) ? "" : config_record_where(c->b->conf, c->item, p->path, to->arena);
    config_report_add(to, is_error ? CONFIG_ERROR : CONFIG_WARNING, where, p->path, "%s%s",
                      is_error || p->level == SCHEMA_ADVICE ? "" : "ignored: ", p->message);
}

static struct schema_report *report_for(struct checker *c, const char *path)
{
    c->item = config_build_item(c->b, path);
    snprintf(c->report.prefix, sizeof c->report.prefix, "%s", path);
    return &c->report;
}

/* Loads no library. A library that cannot be loaded stops only its own plugin, so that is a warning. */
static void plugins_check(struct checker *c)
{
    const struct config *conf = c->b->conf;
    struct plugin_confs confs = {0};
    char error[400];
    struct schema_report *report = report_for(c, "plugins.mosquitto");
    bool is_ok = plugin_confs_add(&confs, PLUGIN_MOSQUITTO, conf->plugins, conf->plugins_dir, report);
    for (size_t i = 0; is_ok && i < confs.n && c->b->source->files == CONFIG_FILES_CHECKED; i++)
        if (confs.v[i].is_enabled && !plugin_file_validate(confs.v[i].file, error, sizeof error))
            schema_report_add(report, SCHEMA_ADVICE, confs.v[i].name, "%s", error);
    plugin_confs_add(&confs, PLUGIN_EXHOOK, conf->exhook, "", report_for(c, "plugins.exhook"));
    plugin_confs_free(&confs);
}

static void sections_parse(struct checker *c)
{
    for (struct config_section *s = c->b->conf->sections; s->of; s++) {
        s->parsed = section_parse(s->of, s->text, report_for(c, s->of->key));
        if (s->of->check_files && c->b->source->files == CONFIG_FILES_CHECKED)
            s->of->check_files(s->text, report_for(c, s->of->key));
    }
}

void config_records_check(struct config_build *b)
{
    const struct config *conf = b->conf;
    struct checker c = {.b = b};
    c.report = (struct schema_report){
        .refuses_from = SCHEMA_FATAL,
        .on_problem = on_problem,
        .ctx = &c,
    };
    records_validate(RECORD_RULE, conf->rules, "", report_for(&c, "rule_engine.rules"));
    records_validate(RECORD_CONNECTOR, conf->connectors, "", report_for(&c, "rule_engine.connectors"));
    records_validate(RECORD_ACTION, conf->actions, conf->connectors, report_for(&c, "rule_engine.actions"));
    records_validate(RECORD_SOURCE, conf->sources, conf->connectors, report_for(&c, "rule_engine.sources"));
    sections_parse(&c);
    plugins_check(&c);
    if (c.warnings > WARNINGS_MAX)
        config_report_add(b->report, CONFIG_WARNING, "", "", "%zu more warnings are not shown",
                          c.warnings - WARNINGS_MAX);
}
