/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_H
#define COVEY_IMPORT_H

/* Converts the configuration of another broker: settings, users and ACL. No I/O: files come from a callback,
 * and results are kept in memory.
 *
 * Every line of the input is carried over or named in a note. Both importers first read all lines into a
 * list. The code that converts a line marks it, and a last pass names the lines that have no mark.
 *
 * Nobody may do more than before, unless a widening note says so. A listener refuses anonymous clients until
 * an importer has found that the old broker let them in, and one line that is not understood undoes that. */

#include "node/auth/pwdigest.h"
#include "node/auth/pwhash.h"
#include "proto/base/bytes.h"

enum { IMPORT_NOTES_MAX = 1000, IMPORT_FILES_MAX = 200, IMPORT_LISTENERS_MAX = 60, IMPORT_NAMES_MAX = 8 };

#define IMPORT_API_KEYS "api-keys"

/* Where something stands. line 0: the whole file. */
struct import_place {
    const char *file;
    uint32_t line;
};

/* In the order in which they are printed. */
enum import_notes {
    IMPORT_NOTES_PLAIN,
    IMPORT_NOTES_REMINDING, /* the files cannot tell whether it matters */
    IMPORT_NOTES_WIDENING,  /* more may come in than before */
    IMPORT_NOTES_BREAKING,  /* rights or messages would be lost */
};

/* A note about one line, or about a group of lines that are left out for the same reason. */
struct import_note {
    struct import_place place;
    const char *text; /* a group has its reason here */
    enum import_notes kind;
    const char *names[IMPORT_NAMES_MAX];
    unsigned names_n; /* 0: no group */
    bool has_more_names;
    uint32_t *lines; /* the further lines of a group */
    size_t lines_n;
};

/* One key of covey.yaml, and its value as text or as a list of texts. */
struct import_setting {
    const char *key;
    const char *value; /* a list has one element a line */
    bool is_list;
    bool is_map; /* JSON, which is YAML as well; it may have several lines */
};

/* hash, or a digest that is still to be hashed slowly (digest.digest_n), or a password in plain text. */
struct import_user {
    struct bytes name;
    struct import_place place;
    const char *hash;
    struct pwdigest digest;
    struct bytes password;
    bool is_superuser;
    bool is_gone; /* the user cannot log in, or a later line of the same name counts */
    size_t number;
    unsigned file; /* 0: "users", 1: "users-2" and so on */
};

struct import_listener {
    const char *id;    /* as the ACL names the listener: "tcp:default" */
    const char *under; /* the start of its keys: "listeners.tcp.default" */
    struct import_place place;
    bool is_disabled;
    bool admits_anonymous; /* the old broker surely did */
    const char *methods;   /* "certificate, http"; "": none; NULL: all that are configured */
};

/* Why Covey refuses a rule, connector, action or source. */
struct import_problem {
    const char *path, *message;
    bool is_unknown_key; /* the record may do without the key at path */
};

enum { IMPORT_MOUNTS_MAX = 70 };

/* A volume of the old broker's container, or a folder of the command line. It has at most one of source,
 * volume and text. */
struct import_mount {
    struct import_place at;
    const char *source; /* a path on this machine */
    const char *volume; /* the name of a volume */
    const char *text;   /* the content of a file, from the Compose file itself */
    const char *target;
    bool is_given; /* on the command line */
};

/* A file in a mounted folder, which Covey's container gets at the same path. */
struct import_path {
    const char *here, *inside;
    const struct import_mount *mount;
    bool is_unseen; /* it is in a named volume, and `here` is `inside` */
};

/* The service of a Compose file, or the pod of a chart, that ran the old broker. */
struct import_service {
    struct import_place place; /* file NULL: there is none */
    const char *name;          /* NULL: the file is a chart's, or only a part of a service */
    const char *old_keys;      /* those that fit only the old image, each behind ", " */
    const char *overrides;     /* the later files that change the service, each behind ", " */
    const char *ports;         /* those that it publishes, with blanks between them; NULL: none */
    bool has_host_network;     /* it shares the addresses of its machine */
    bool is_built;             /* its image may have any files */
    struct import_mount mounts[IMPORT_MOUNTS_MAX];
    size_t mounts_n;
    struct import_path paths[IMPORT_FILES_MAX];
    size_t paths_n;
};

struct import_block;
struct user_export;

struct import {
    /* The text of a file, which lives as long as the import, without a byte-order mark. NULL, with *why: the
     * file cannot be read. beside: the file that names it, or the name itself for exactly that file. */
    const char *(*read)(void *ctx, const char *beside, const char *name, uint32_t *n, const char **why);
    /* Paths of the files with that ending in a folder, in the order of import_conf_name_cmp(), one a line.
     * NULL, with *why: the folder cannot be read. */
    const char *(*list)(void *ctx, const char *beside, const char *name, const char *ending,
                        const char **why);
    /* A value of another broker as Covey writes it for its own key. NULL: *why says what is wrong with the
     * value, or is NULL if Covey has no such key. */
    const char *(*fit)(void *ctx, const char *key, const char *value, bool is_list, const char **why);
    /* The absolute name of a file that only the node will read; NULL: there is no such file. A name
     * that ends in a slash asks for a directory. */
    const char *(*whole)(void *ctx, const char *beside, const char *name);
    /* Validates the records of a section of EMQX, such as "actions", or those of "user_sources", which are
     * given as JSON in Covey's form, as are the connectors. False: *problem is the first one; its path begins
     * with the section. */
    bool (*check)(void *ctx, const char *section, const char *records, const char *connectors,
                  struct import_problem *problem);
    void *ctx;
    const struct user_export *export; /* takes the users of emqx_users_read(); otherwise NULL */
    bool has_ipv6;                    /* on this machine */

    struct import_block *blocks; /* memory of all texts below */
    struct import_setting *settings;
    size_t settings_n;
    struct import_listener listeners[IMPORT_LISTENERS_MAX];
    unsigned listeners_n;
    struct import_user *users;
    size_t users_n;
    bool has_users;         /* there is to be a password file, even an empty one */
    unsigned users_files_n; /* further password files, for listeners with users of their own */
    unsigned users_file;    /* to which import_user_add() adds, as in import_user */
    bool has_other_logins;  /* by a user source or a token */
    const char *key_file;   /* the name of a file with `key`, by which tokens are checked; NULL: none */
    struct bytes key;
    const char *api_keys;    /* the text of the file IMPORT_API_KEYS; NULL: none */
    struct json_t *database; /* see database.h; NULL: there is none */
    bool stores_users;       /* in that database, and not in password files */
    struct import_service service;
    char *acl; /* the text of acl.conf */
    size_t acl_n;
    bool has_acl;   /* there is to be an acl.conf, even an empty one */
    bool has_grant; /* an entry of acl.conf allows something */
    struct import_note *notes;
    size_t notes_n;
    const char *main_file; /* from whose folder the names in all files count; NULL: each file's own */
    const char *remedy;    /* whole lines that say how to get the files that were not read; NULL: none */
    bool is_in_doubt;      /* see import_doubt() */
    const char *failure;   /* why nothing can be written; NULL: the import has succeeded */
    unsigned files_n;
};

/* The caller sets read, list, fit, whole, check, ctx and has_ipv6. False: i->failure says why. Call
 * import_fini() either way. */
bool import_mosquitto(struct import *i, const char *const *files, size_t files_n);
/* Folders, settings, variables, Compose files, acl.conf and exported users, in any order. */
bool import_emqx(struct import *i, const char *const *files, size_t files_n);
void import_fini(struct import *i);

/* covey.yaml, from malloc(). */
char *import_yaml(const struct import *i, const char *title);
/* The notes of one kind, a line each and without control characters; from malloc(). */
char *import_notes_text(const struct import *i, enum import_notes which);

/* ---- for the importers: texts and files ----------------------------------------------------------- */

#define IMPORT_PRINTF(a, b) __attribute__((format(printf, a, b)))

/* The copies live as long as i, and end with a NUL. */
char *import_keep(struct import *i, const void *p, size_t n);
IMPORT_PRINTF(2, 3) const char *import_text(struct import *i, const char *fmt, ...);

/* Frees the texts that were made since i->blocks was mark. */
void import_release(struct import *i, const struct import_block *mark);

/* Is word among the words of list, which has blanks between them? "a.*" stands for all that begin "a.". */
bool import_is_among(const char *word, const char *list);

/* Reads a file that is named at place. NULL: the import has failed. An empty file is no failure. */
const char *import_read(struct import *i, struct import_place place, const char *name, uint32_t *n);
/* The same for a file that may also be a backup of a Mnesia table. */
const char *import_read_any(struct import *i, struct import_place place, const char *name, uint32_t *n);
/* Fails the import if the text is the configuration of a broker for which there is no importer. */
bool import_is_foreign(struct import *i, const char *file, struct bytes text);
bool import_is_blank(struct bytes text);
bool import_has_ending(const char *name, const char *ending); /* in any case */
bool import_has_line(struct bytes text, const char *start);
/* Mosquitto's order of included files: A, a, B, b. The last value of an option counts, so the order matters.
 */
int import_conf_name_cmp(const char *a, const char *b);

/* ---- for the importers: notes --------------------------------------------------------------------- */

/* "WHAT; WHY; WHAT TO DO" */
IMPORT_PRINTF(3, 4) void import_note_add(struct import *i, struct import_place place, const char *fmt, ...);
/* A note with "CHECK", about something that the files do not show. */
IMPORT_PRINTF(3, 4) void import_remind(struct import *i, struct import_place place, const char *fmt, ...);
/* A note with "MORE MAY COME IN". While there is one, the importer does not advise to switch. */
IMPORT_PRINTF(3, 4) void import_widen(struct import *i, struct import_place place, const char *fmt, ...);
/* A note of the last section, "WILL NOT WORK". While there is one, the importer does not advise to switch. */
IMPORT_PRINTF(3, 4) void import_break(struct import *i, struct import_place place, const char *fmt, ...);
/* "NAME is left out; WHY". All lines of a file with the same reason share one note. */
void import_leave_out(struct import *i, struct import_place place, const char *name, const char *why);
/* The same with "WILL NOT WORK", where clients would lose rights or messages. */
void import_lose(struct import *i, struct import_place place, const char *name, const char *why);
/* For a setting that is not understood and may have kept clients out: no listener admits anonymous clients,
 * and a widening note names the setting. */
void import_doubt(struct import *i, struct import_place place, const char *name);
/* The first failure counts. Returns false. */
IMPORT_PRINTF(3, 4) bool import_fail(struct import *i, struct import_place place, const char *fmt, ...);

#define IMPORT_REPLACED "a later line or file replaces it; nothing to do"

/* ---- for the importers: the result ---------------------------------------------------------------- */

/* Replaces what was set before. */
IMPORT_PRINTF(3, 4) void import_set(struct import *i, const char *key, const char *fmt, ...);
/* Sets a key to a map, given as JSON. */
void import_set_map(struct import *i, const char *key, const char *json);
/* Adds an element to a list. */
void import_add(struct import *i, const char *key, const char *element);
/* The value of a key that is not a list; NULL: not set. */
const char *import_get(const struct import *i, const char *key);

/* kind: "tcp". NULL: there are too many listeners, and the import has failed. */
struct import_listener *import_listener_add(struct import *i, struct import_place place, const char *kind,
                                            const char *name);
/* "listeners.tcp.default.NAME" */
const char *import_listener_key(struct import *i, const struct import_listener *l, const char *name);
/* The port of a listener's bind, which may have an address before it. */
const char *import_bind_port(const char *bind);
/* Disables a listener that would admit others than before; why ends the note. */
void import_listener_close(struct import *i, struct import_listener *l, struct import_place place,
                           const char *why);

struct import_user *import_user_add(struct import *i, struct import_place place, struct bytes name);
/* A hash of PBKDF2 as a password file has it; "" if a part is missing or malformed. */
const char *import_pbkdf2(struct import *i, const char *mac, const char *iterations, struct bytes salt,
                          const char *hex_key);
/* Keeps the last of several users with one name in one file, and names the others. */
void import_users_settle(struct import *i);

/* An entry of acl.conf: "allow user NAME all FILTER". */
struct import_acl_entry {
    bool allows;
    const char *who;        /* "all", "anonymous", "client" and so on; NULL: "user" */
    struct bytes user;      /* the name behind who */
    const char *on;         /* the listener to which the entry applies: "tcp:default"; NULL: all */
    const char *action;     /* "publish", "subscribe", "all" */
    struct bytes filter;    /* n 0: every topic */
    bool is_literal;        /* the filter as it stands: eq */
    bool is_stored;         /* the entry goes into the built-in database: see database.h */
    const char *conditions; /* as " qos=1"; they need a filter. NULL: none */
};
void import_acl_add(struct import *i, const struct import_acl_entry *entry);
/* Adds an entry of a broker whose wildcards also match a first level that begins with $. One that allows
 * gains only the right to read $SYS. */
void import_acl_add_wide(struct import *i, const struct import_acl_entry *entry);
/* Denies everything that the entries so far leave open, in place of a source of rights that is left out.
 * on: as in an entry. */
void import_acl_close(struct import *i, const char *on, const char *source);

/* Makes Covey ask its built-in database behind the entries so far. */
void import_acl_database_place(struct import *i);

/* Writes who may come in at which listener, and names the files of users and ACL. The last step. */
bool import_finish(struct import *i);

/* Does a filter have what the ACL takes for a placeholder: ${..} and what looks like it, %c and %u? */
bool import_has_word(struct bytes filter);
bool import_word_at(struct bytes text); /* does the text begin with a placeholder? */
bool import_has_percent(struct bytes filter);
/* No line of acl.conf can have a control character. */
bool import_has_control(struct bytes text);
/* "10.0.0.1", "10.0.0.0/8", "2001:db8::/32" */
bool import_is_address(struct import *i, struct bytes text);

#endif
