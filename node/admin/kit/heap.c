/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/heap.h"

#include <malloc.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)

/* gcc 12 has these functions, but not their header, sanitizer/allocator_interface.h. */
size_t __sanitizer_get_current_allocated_bytes(void);
size_t __sanitizer_get_heap_size(void);

struct heap_info heap_info(void)
{
    const size_t allocated = __sanitizer_get_current_allocated_bytes(), size = __sanitizer_get_heap_size();
    return (struct heap_info){"sanitizer", allocated, size > allocated ? size - allocated : 0};
}

#elif defined(__GLIBC__) && __GLIBC_MINOR__ >= 33

struct heap_info heap_info(void)
{
    const struct mallinfo2 m = mallinfo2();
    return (struct heap_info){"glibc", m.uordblks + m.hblkhd, m.fordblks};
}

#else

struct heap_info heap_info(void)
{
    return (struct heap_info){"unknown", 0, 0};
}

#endif

#ifdef __GLIBC__

/* Unless they are set, glibc raises both thresholds with the largest block that was freed, up to 32 and 64
 * MiB. */
enum {
    MMAP_THRESHOLD_BYTES = 2 << 20,
    BUSY_TRIM_THRESHOLD_BYTES = 2 * MMAP_THRESHOLD_BYTES,
    QUIET_TRIM_THRESHOLD_BYTES = 256 << 10,
};

void heap_limit_reserve(bool is_busy)
{
    mallopt(M_MMAP_THRESHOLD, MMAP_THRESHOLD_BYTES);
    mallopt(M_TRIM_THRESHOLD, is_busy ? BUSY_TRIM_THRESHOLD_BYTES : QUIET_TRIM_THRESHOLD_BYTES);
}

void heap_trim(void)
{
    malloc_trim(0);
}

#else

void heap_limit_reserve(bool is_busy)
{
    (void)is_busy;
}

void heap_trim(void) {}

#endif
