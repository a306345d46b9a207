/* SPDX-License-Identifier: Apache-2.0 */
#include "node/kit/skew.h"

enum {
    SAME_MS = 1000,
    EXACT_MS = 25, /* a way there and back: times that go from node to node are not shifted by it each time */
};

struct skew skew_of(uint64_t theirs_ms, uint64_t ours_ms, uint64_t within_ms)
{
    const int64_t least = (int64_t)(theirs_ms - ours_ms), most = (int64_t)(theirs_ms - ours_ms + within_ms);
    struct skew s = {.ahead_ms = (uint64_t)least, .doubt_ms = within_ms};
    if (least < SAME_MS && most > -SAME_MS && most >= least)
        s = (struct skew){.doubt_ms = (uint64_t)(most > -least ? most : -least)};
    s.doubt_ms = s.doubt_ms < EXACT_MS ? 0 : s.doubt_ms;
    return s;
}
