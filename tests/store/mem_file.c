/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/store/mem_file.h"

#include "proto/base/check.h"
#include "storage/journal_block.h"

static struct mem_file *mem_file_of(struct journal_file *f)
{
    return container_of(f, struct mem_file, base);
}

static enum err mem_file_read(struct journal_file *base, uint32_t at, uint8_t *block)
{
    const struct mem_file *f = mem_file_of(base);
    if (at >= f->bytes.n / JOURNAL_BLOCK_BYTES)
        return ERR_NOTFOUND;
    memcpy(block, f->bytes.p + (size_t)at * JOURNAL_BLOCK_BYTES, JOURNAL_BLOCK_BYTES);
    return OK;
}

static bool mem_file_write(struct journal_file *base, uint32_t at, const uint8_t *blocks, uint32_t n)
{
    struct mem_file *f = mem_file_of(base);
    const size_t start = (size_t)at * JOURNAL_BLOCK_BYTES, bytes = (size_t)n * JOURNAL_BLOCK_BYTES;
    if (f->is_off)
        return false;
    CHECK(start <= f->bytes.n && at + n <= base->blocks_max);
    const size_t growth = start + bytes > f->bytes.n ? start + bytes - f->bytes.n : 0;
    memset(buffer_add(&f->bytes, growth), 0, growth);
    for (size_t done = 0; done < bytes; done += JOURNAL_SECTOR_BYTES)
        if (!f->loses_power || f->arriving_sectors >> done / JOURNAL_SECTOR_BYTES % 64 & 1)
            memcpy(f->bytes.p + start + done, blocks + done, JOURNAL_SECTOR_BYTES);
    f->is_off = f->loses_power;
    return !f->is_off;
}

static bool mem_file_sync(struct journal_file *base)
{
    struct mem_file *f = mem_file_of(base);
    f->syncs++;
    return !f->fails_to_sync;
}

static void mem_file_remove(struct journal_file *base)
{
    mem_file_of(base)->bytes.n = 0;
}

void mem_file_init(struct mem_file *f)
{
    *f = (struct mem_file){.base = {.blocks_max = MEM_FILE_BLOCKS,
                                    .read = mem_file_read,
                                    .write = mem_file_write,
                                    .sync = mem_file_sync,
                                    .remove = mem_file_remove}};
}
