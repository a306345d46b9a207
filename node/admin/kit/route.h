/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_ROUTE_H
#define COVEY_ADMIN_API_ROUTE_H

/* The calls of the HTTP API, as tables: a method and a path, who may, what goes in and comes out, what
 * answers. Everything else follows from them: routing, checks, the description at /api-docs. */

#include "node/admin/accounts/account_table.h"
#include "node/admin/kit/field.h"

struct api_call;

enum api_method { API_GET, API_POST, API_PUT, API_DELETE, API_METHODS };
const char *api_method_name(enum api_method m); /* "GET" */

/* Whom a call asks. */
enum api_scope {
    API_HERE,    /* this node alone */
    API_NODE,    /* the node that the path names by {node} */
    API_ALL,     /* every node; the parts are merged, of a page one node after the other */
    API_FINDING, /* every node; the best answer counts: a success over "not found" over what failed */
    API_CLIENT, /* the same for the client that the path names first; it waits for a leader, see presence.h */
};

enum api_role {
    API_OPEN = 1, /* anybody; not 0, so that a route without a role is not open */
    API_SELF,     /* whoever has logged in, also one who has to change the password first */
    API_VIEWER,   /* may look */
    API_ADMIN,    /* may change */
    API_PERSON,   /* an administrator who has logged in: not by an API key */
};

#define API_WHO_CTL "ctl" /* the name under which commands call routes */

/* Who asks. role is API_VIEWER, API_ADMIN, or API_PERSON for an administrator who has logged in. */
struct api_who {
    char name[ACCOUNT_NAME_MAX + 1];         /* of the user, or of the key */
    char display_name[ACCOUNT_NAME_MAX + 1]; /* of a person of single sign-on; else "" */
    char address[46];
    enum api_role role;
    bool must_change; /* the password, before anything else */
    bool is_person;
    const char *token; /* as it came, while the request lives; NULL: none */
};

enum api_answer {
    API_NOTHING, /* 204 */
    API_ONE,     /* an object of the shape */
    API_LIST,    /* an array of them */
    API_PAGE,    /* {"data": [...], "meta": {...}} */
    API_FILE,    /* bytes, see http/download.h */
};

struct api_route {
    enum api_method method;
    const char *path; /* "/clients/{clientid}/subscribe", below /api/v5; NULL: the end */
    enum api_scope scope;
    enum api_role role;
    void (*run)(struct api_call *c); /* this node's part */
    /* API_ALL: makes one answer of c->parts; NULL: arrays are joined. With API_PAGE run() gives whole
     * arrays, and merge() the page of all of them (fan_page()). */
    void (*merge)(struct api_call *c);
    const struct api_field *query; /* NULL: none */
    const struct api_shape *body;  /* NULL: none */
    /* API_ONE or API_LIST; API_NOTHING: none, or an array of strings without shape. */
    enum api_answer body_form;
    enum api_answer answer;
    const struct api_shape *shape; /* of the answer */
    bool is_201;                   /* instead of 200: something was made */
    bool is_202;                   /* instead of 200: something was begun */
    bool also_202;                 /* the same with status 202 */
    bool also_one;                 /* API_LIST: or one object, as the query asks */
    /* Or a file: CSV, a form with one file, or JSON together with a query. The call's body is then
     * {"name", "content"}, whose content need not be UTF-8. */
    bool takes_file;
    bool has_optional_body; /* without one, the call's body is NULL */
    bool is_unaudited;      /* too many of them, and they change nothing that stays */
    /* API_PAGE: a node may have rows whose "node" is another one. So the query's `node` goes to all nodes,
     * and run() or merge() filters by it. */
    bool has_rows_of_others;
    /* API_PAGE: run() knows `is_brief` and `ids` of its window. */
    bool has_row_ids;
    const char *tag;
    const char *summary;
    const char *refusals; /* "404 CLIENTID_NOT_FOUND, 503 ..." besides those of all calls; NULL: none */
};

/* Is it the body that the route takes? It takes one. why: as api_shape_check(). */
bool api_body_check(const struct api_route *r, const json_t *body, struct text *why);

enum { API_PARAMS_MAX = 2, API_PARAM_BYTES_MAX = 65535 };
/* What {name} stands for in a path that was matched, decoded; from malloc(). */
struct api_params {
    char *v[API_PARAMS_MAX];
    size_t n[API_PARAMS_MAX];
    uint32_t count;
};
void api_params_fini(struct api_params *p);

/* The route for a path, as it stands in the request without /api/v5 and query. NULL: there is none; *allowed
 * is then the methods, a bit each, that the path has. A parameter that is not decodable UTF-8, or has a NUL,
 * matches nothing. */
const struct api_route *api_route_find(enum api_method method, const char *path, struct api_params *params,
                                       unsigned *allowed);

/* Matches a path against one pattern. `params` starts as zeros, and needs api_params_fini() in either case.
 */
bool api_path_match(const char *pattern, const char *path, struct api_params *params);

/* Calls `add` with each decoded parameter of a query. Returns false if `add` does, or the query is malformed.
 */
typedef bool api_query_fn(void *arg, const char *name, const char *value, struct text *why);
bool api_query_each(const char *query, api_query_fn *add, void *arg, struct text *why);

/* A part of an address without its %XX, from malloc(), NUL-terminated; NULL: not well formed. */
char *api_decode(const char *p, size_t n, size_t *out_n);
/* Returns the path with `argument`, percent-encoded, in the place of its "{}", if it has one. From malloc().
 */
char *api_path_fill(const char *path, const char *argument);

#endif
