/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TEST_STORAGE_PAGE_RIG_H
#define COVEY_TEST_STORAGE_PAGE_RIG_H

/* A filled store, and ways to find and damage its pages. */

#include "tests/unit/storage/image.h"

#include "storage/lmdb_format.h"

#include <signal.h>

enum { PAGE = 4096 };

struct rig {
    struct place place;
    struct image image; /* of the undamaged file */
};

static inline int setup(void **state)
{
    struct rig *g = mem_zalloc(sizeof *g);
    place_init_in_memory(&g->place);
    fill(&g->place);
    image_load(&g->image, &g->place);
    *state = g;
    return 0;
}

static inline int teardown(void **state)
{
    struct rig *g = *state;
    place_fini(&g->place);
    free(g->image.p);
    free(g);
    return 0;
}

static inline const struct lmdb_meta *meta_of(const struct image *f)
{
    const struct lmdb_meta *a = &((const struct lmdb_meta_page *)(void *)f->p)->meta;
    const struct lmdb_meta *b = &((const struct lmdb_meta_page *)(void *)(f->p + PAGE))->meta;
    return a->txnid > b->txnid ? a : b;
}

/* Where the name of a table is in the main tree, which has one page. */
static inline size_t name_at(const struct image *f, const char *name)
{
    uint8_t key[32];
    const uint16_t n = (uint16_t)strlen(name);
    memcpy(key, &n, sizeof n); /* the length precedes a key */
    memcpy(key + sizeof n, name, n);
    return image_find(f, meta_of(f)->dbs[1].root * PAGE, bytes_of(key, sizeof n + n)) + sizeof n;
}

static inline size_t root_of(const struct image *f, const char *table)
{
    struct lmdb_db_head db;
    memcpy(&db, f->p + name_at(f, table) + strlen(table), sizeof db);
    return db.root;
}

/* Where node i of a page is in the file. */
static inline size_t node_at(const struct image *f, size_t pgno, unsigned i)
{
    uint16_t offset;
    memcpy(&offset, f->p + pgno * PAGE + sizeof(struct lmdb_page_head) + 2 * i, sizeof offset);
    return pgno * PAGE + offset;
}

static inline struct lmdb_node node_of(const struct image *f, size_t pgno, unsigned i)
{
    struct lmdb_node node;
    memcpy(&node, f->p + node_at(f, pgno, i), sizeof node);
    return node;
}

static inline size_t queue_leaf(const struct image *f, unsigned i)
{
    return node_of(f, root_of(f, "queue"), i).data_bytes;
}

/* Runs fn in a child, because a store whose writer has met damage cannot be closed. Returns the child's exit
 * status, or minus its signal. */
static inline int in_child(struct place *p, int (*fn)(struct store *s))
{
    int status;
    fflush(NULL);
    pid_t pid = fork();
    if (pid == 0) {
        struct store *s;
        static const int fatal[] = {SIGSEGV, SIGBUS, SIGABRT};
        for (size_t i = 0; i < array_len(fatal); i++)
            signal(fatal[i], SIG_DFL); /* cmocka caught them */
        _exit(store_open_lmdb(&s, &p->conf) == OK ? fn(s) : 100);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

#endif
