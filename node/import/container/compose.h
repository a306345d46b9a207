/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_COMPOSE_H
#define COVEY_IMPORT_COMPOSE_H

/* Files of Docker Compose: finds the service that runs the old broker, and fills i->service. */

#include "node/import/import.h"

#include <yaml.h>

struct compose;

/* Why a service may be the broker, from weak to strong. */
enum compose_evidence { BY_NOTHING, BY_VARIABLE, BY_SETTING, BY_NAME, BY_IMAGE };

/* The parts of reading a Compose file that differ between EMQX and Mosquitto. */
struct compose_broker {
    const char *name;
    const char *converted_keys; /* those of a service whose lines take() carries over or names */
    const char *doubtful_keys;  /* those that may have kept clients out */
    bool forms_clusters;        /* several services are probably one broker */
    enum compose_evidence (*evidence_of)(struct compose *c, const char *name, yaml_node_t *service);
    void (*take)(struct compose *c, yaml_node_t *service); /* i->service has its volumes and ports by then */
};

/* The caller sets the first four. */
struct compose {
    struct import *i;
    const struct compose_broker *broker;
    void *ctx;
    const char *file;
    yaml_document_t document;
    yaml_node_t *root;
    unsigned merges_n;
    bool is_override;               /* an earlier file has the service */
    yaml_node_t *service;           /* the one that most likely runs the broker */
    enum compose_evidence evidence; /* for that service */
};

/* Is a file of the command line YAML? */
bool compose_is(const char *name, struct bytes text);
/* The Compose file with a default name in a folder; NULL: there is none. */
const char *compose_in_folder(struct import *i, const char *folder);
/* Has a file the name of one that Compose merges last? */
bool compose_is_override(const char *name);
/* The file that Compose merges into `file` if it is given no other, with a note; NULL: there is none. */
const char *compose_override_find(struct import *i, const char *file);
/* "docker compose -f FILE" */
const char *compose_command(struct import *i);

/* False: the import has failed. Otherwise the caller deletes c->document. */
bool compose_load(struct compose *c, struct bytes text);
/* A later file changes the service of the first. False: no service runs the broker. */
bool compose_services_take(struct compose *c);
/* name NULL: the file is only a part of a service. */
void compose_service_take(struct compose *c, const char *name, yaml_node_t *service);

/* ---- nodes; each may be NULL unless it is asked for its place ------------------------------------- */

typedef void compose_member_fn(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx);

struct import_place compose_place(const struct compose *c, const yaml_node_t *node);
/* "" for what is no scalar. */
const char *compose_text(const struct compose *c, const yaml_node_t *node);
/* The n-th element of a list; anything else is a list of one. NULL: there are no more. */
yaml_node_t *compose_element(struct compose *c, yaml_node_t *list, size_t n);
/* The first 200 elements of a list, such as a command, each behind a blank. */
const char *compose_words(struct compose *c, yaml_node_t *list);
/* Calls fn for the members of a map, so that of two with one name the one that counts comes later. */
void compose_members_each(struct compose *c, yaml_node_t *map, compose_member_fn *fn, void *ctx);
yaml_node_t *compose_member(struct compose *c, yaml_node_t *map, const char *name);
const char *compose_member_text(struct compose *c, yaml_node_t *map, const char *name);
/* A text as Compose passes it on. Sets *is_unsure if it refers to a variable of the machine. */
const char *compose_unescape(struct import *i, const char *text, bool *is_unsure);
/* The tag of "emqx/emqx:4.4.19"; "latest" if the image has none. */
const char *compose_image_tag(const char *image);

#endif
