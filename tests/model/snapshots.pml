/* SPDX-License-Identifier: Apache-2.0
 *
 * Invariant 17: a group that recovers from snapshots without an operator keeps every committed entry that a member's
 * copy has, or a store that a known voter has set aside. This is cluster/raft/recovery.h. Each node is put back to a
 * moment of its own, or lives on. Any voter may lag, and any node may crash. Each entry has a term of its own, so the
 * longer log is the newer one.
 *
 * sound:  SOUND
 * sound:  MOVE          four nodes; an entry moves a vote to the fourth (long)
 * sound:  FIVE          the same, and a fifth node that has no copy (long)
 * broken: DISCARD       a stale node starts empty, and the group goes on from the node that nobody finds stale
 * broken: FORK          a stale node keeps a log that has grown since the restore, as with a snapshot of its memory
 * broken: EMPTY         a voter that has lost its store counts as one that answers
 * broken: UNKNOWN       as MOVE, but the recovery does not wait for the fourth node
 * broken: REACH         no rule is broken: a group recovers from the copy of a stale node */

#if defined(FIVE)
#define N 5
#elif defined(MOVE) || defined(UNKNOWN)
#define N 4
#else
#define N 3
#endif
#ifdef UNKNOWN
#define MEMBERS 3
#else
#define MEMBERS N
#endif
#define ENTRIES 3                 /* before the restore; one more may follow it */
#define MOVED 2                   /* the bit of the entry that gives the vote of node 0 to node 3 */
#define BIT(i) (1 << (i))
#define LENGTH(l) (((l) & 1) + ((l) >> 1 & 1) + ((l) >> 2 & 1) + ((l) >> 3 & 1))
#define VOTERS(l) (N > 3 && ((l) & MOVED) -> 14 : 7)

byte entries[N];                  /* the log on the disk that the node has after the restore, a bit for each entry */
byte outdated[N];                 /* the nodes of which that disk has heard a later state */
byte snapped, ahead;              /* nodes that have a snapshot; those of them that have stored more since */
byte forked;                      /* nodes whose log has grown since the restore */
byte stale, wiped;                /* nodes with a new id; those of them that have kept nothing */
byte committed, count;
bool hasCrashed;
byte a, b, i, votes, answering, held;
bool isLost, isSettled, isLongest;

inline pick(x) {
  if
  :: x = 0 :: x = 1 :: x = 2
  :: N > 3 -> x = 3
  :: N > 4 -> x = 4
  fi
}

/* All voters but node a, which lags, commit an entry. With b, that node is cut off too. */
inline commit() {
  committed = committed | BIT(count); count++;
  votes = VOTERS(committed) & ~BIT(a);
  ahead = ahead | (votes & snapped);
  for (i : 0 .. N - 1) {
    if
    :: !(b && i == a) && !(snapped & BIT(i)) ->
       entries[i] = (votes & BIT(i) -> committed : entries[i]);
       outdated[i] = outdated[i] | (ahead & ~(b << a))
    :: else
    fi
  }
}

/* What the statuses show to node a. */
inline survey() {
  isLost = true; isSettled = true; isLongest = entries[a] && !(wiped & BIT(a)) && a < MEMBERS; held = 0;
  for (i : 0 .. MEMBERS - 1) {
    votes = VOTERS(entries[i]) & ~stale;
    isLost = isLost && !(entries[i] && (votes & BIT(i)) && LENGTH(votes) >= 2);
    isSettled = isSettled && ((wiped & BIT(i)) || !(outdated[i] & ~stale));
    isLongest = isLongest && ((wiped & BIT(i)) || LENGTH(entries[i]) <= LENGTH(entries[a]))
  }
#if defined(DISCARD) || defined(EMPTY)
  answering = BIT(MEMBERS) - 1;
#else
  answering = (BIT(MEMBERS) - 1) & ~wiped;
#endif
  votes = 0;
  for (i : 0 .. MEMBERS - 1) { votes = votes | (entries[i] && !(wiped & BIT(i)) -> VOTERS(entries[i]) : 0) }
  for (i : 0 .. N - 1) { held = held | (wiped & ~votes & BIT(i) -> 0 : entries[i]) }
}

#define FORGET a = 0; b = 0; i = 0; votes = 0; answering = 0; held = 0; isLost = 0; isSettled = 0; isLongest = 0

init {
  do
  :: atomic { count < ENTRIES -> if :: pick(a) :: pick(a); b = 1 :: a = N fi; d_step { commit(); FORGET } }
  :: atomic { count -> pick(a); snapped = snapped | BIT(a); a = 0 }
  :: d_step { count == ENTRIES -> snapped = 0; ahead = 0 }; break
  od;
  do
  /* a peer finds node a stale */
  :: atomic { pick(a); pick(b);
       if
       :: b < MEMBERS && !(wiped & BIT(b)) && (outdated[b] & ~stale & BIT(a)) ->
          stale = stale | BIT(a);
          if
#if defined(DISCARD)
          :: wiped = wiped | BIT(a)
#elif defined(FORK)
          :: skip
#else
          :: wiped = wiped | (forked & BIT(a))
          :: !hasCrashed -> hasCrashed = true; wiped = wiped | BIT(a)   /* while it replaces its store */
#endif
          fi
       :: else
       fi; FORGET }
  /* two voters that know nothing against each other elect node a, and commit an entry */
  :: atomic { !forked -> pick(a); pick(b); votes = BIT(a) | BIT(b);
       if
       :: a != b && entries[a] && (VOTERS(entries[a]) & ~stale & votes) == votes &&
          !((outdated[a] | outdated[b]) & votes) && LENGTH(entries[a]) >= LENGTH(entries[b]) ->
          entries[a] = entries[a] | BIT(ENTRIES); entries[b] = entries[a]; forked = votes
       :: else
       fi; FORGET }
  /* node a considers the recovery from its copy */
  :: atomic { pick(a); d_step { survey();
       if
       :: isLost && isSettled && isLongest && !(votes & ~answering) ->
          assert(entries[a] == held);
#ifdef REACH
          assert(!(stale & BIT(a)))
#endif
       :: else -> assert(!(isLost && isSettled && isLongest) || forked || hasCrashed || MEMBERS < N)
       fi; FORGET } }
  od
}
