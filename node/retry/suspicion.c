/* SPDX-License-Identifier: Apache-2.0 */
#include "node/retry/suspicion.h"

enum { BACKOFF_MS_MIN = 500, BACKOFF_MS_MAX = 30000, BACKOFF_DOUBLINGS_MAX = 6 };

bool suspicion_add(struct suspicion *s, enum failure_kind kind, uint64_t at, uint64_t accepted_at)
{
    const bool is_same_kind = s->count && kind == s->kind;
    const bool is_poison = is_same_kind && suspicion_awaits_verdict(s, accepted_at);
    const bool is_evidence = kind != FAILURE_QUOTA || accepted_at > s->at;
    *s = (struct suspicion){.at = at, .count = is_same_kind ? s->count + is_evidence : 1, .kind = kind};
    return is_poison;
}

bool suspicion_is_void(const struct suspicion *s, const struct suspicion *of_accepted)
{
    return s->count && of_accepted->count && s->kind == of_accepted->kind;
}

uint64_t retry_backoff_ms(uint32_t retries)
{
    return retries < BACKOFF_DOUBLINGS_MAX ? (uint64_t)BACKOFF_MS_MIN << retries : BACKOFF_MS_MAX;
}
