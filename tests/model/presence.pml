/* SPDX-License-Identifier: Apache-2.0
 *
 * Invariant 16: at rest, the last state that was published for a device is true. A node that has been away, and gets its
 * answer, publishes no will of a connection that was replaced before it asked.
 *
 * A device with a local session says "online" after each CONNACK. It leaves node A, which may be away, may connect to node B,
 * and may leave that too. A may end the old connection before it knows that it is away, and may restart. The link may
 * drop the will on its way to a clean subscriber.
 *
 * sound:  SOUND
 * broken: NO_INQUIRY     A publishes the will without asking B
 * broken: NO_NOTICE      A does not tell B of the will
 * broken: EARLY_NOTICE   the notice leaves before the will is delivered
 * broken: NOT_STORED     a restart loses the notice, but not the will in the outbox
 * broken: DROP_IN_DOUBT  A drops the will if it gets no answer
 * broken: NO_RESEND      A does not send a will again that the link has dropped
 * broken: REACH          no rule is broken: a late will is corrected */

mtype = { OPEN, ASKING, ANSWERED, IN_OUTBOX, MISSED, OVER };
mtype old = OPEN;         /* the connection at A, and then its will */
bool isAway, wasAway, isInDoubt, wasMissed;
bool wantsB, isAtB, hasAnnounced;
bool isOnline = true;     /* the last state that subscribers have */
bool hasNotice, beganBefore, isReplaced, wasAtBWhenAsked, wasCorrected;

inline publish() { old = IN_OUTBOX; hasNotice = true; beganBefore = isAtB }
inline endAtB() { isAtB = false; isOnline = false; beganBefore = false; wasAtBWhenAsked = false }

#ifdef EARLY_NOTICE
#define MAY_TELL true
#else
#define MAY_TELL (old == OVER)
#endif

active proctype device() {
  if
  :: skip
  :: wantsB = true;
     if
     :: skip
     :: d_step { wantsB = false; if :: isAtB -> endAtB() :: else -> skip fi }
     fi
  fi
}

init {
  do
  :: d_step { !wasAway -> isAway = true; wasAway = true }
  :: d_step { isAway && !isInDoubt -> isInDoubt = true }
  :: d_step { isAway -> isAway = false }
#ifdef NOT_STORED
  :: d_step { isAway && hasNotice -> hasNotice = false }
#endif

  /* The claim waits for the will, unless A does not answer. It does not wait for one that is sent again. */
  :: d_step { wantsB && !isAtB && (old == OVER || isAway || wasMissed) -> isAtB = true; hasAnnounced = false }
  :: d_step { isAtB && !hasAnnounced -> hasAnnounced = true; isOnline = true }

  :: d_step { old == OPEN && !isInDoubt -> publish() }
  :: d_step { old == OPEN && isInDoubt -> old = ASKING; wasAtBWhenAsked = isAtB }
  :: d_step { old == ASKING && !isAway -> old = ANSWERED;
#ifndef NO_INQUIRY
       isReplaced = isAtB
#endif
     }
  :: d_step { old == ANSWERED && isReplaced -> old = OVER }
  :: d_step { old == ANSWERED && !isReplaced -> assert(!wasAtBWhenAsked); publish() }
  :: d_step { old == ASKING && isAway ->
#ifdef DROP_IN_DOUBT
       old = OVER
#else
       publish()
#endif
     }

  :: d_step { old == IN_OUTBOX && isAway -> old = MISSED; wasMissed = true }
#ifndef NO_RESEND
  :: d_step { old == MISSED && !isAway -> old = ASKING; wasAtBWhenAsked = isAtB }
#endif
  :: d_step { old == IN_OUTBOX && !isAway -> old = OVER; isOnline = false; beganBefore = isAtB }
#ifndef NO_NOTICE
  :: d_step { hasNotice && MAY_TELL && !isAway ->
       hasNotice = false;
       if :: beganBefore -> endAtB(); wasCorrected = true :: else -> skip fi }
#endif
  :: timeout -> break
  od;
  assert(isOnline == wantsB);
#ifdef REACH
  assert(!(wasCorrected && isOnline));
#endif
}
