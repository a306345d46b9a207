/* SPDX-License-Identifier: Apache-2.0
 *
 * Invariants 1 to 6: QoS 2 from one persistent session to another.
 *
 *   publisher - edge - SOURCE shard - outbox, stream - DESTINATION shard - edge - subscriber
 *
 * Raft is taken as given: a batch commits whole, and only while its term is the newest. The two shards change their
 * leaders independently. A deposed leader does not know it and goes on; one that dies is one that does no more.
 * The publisher uses packet id 1 for every message. The subscriber's packet id is the number in the queue.
 *
 * sound:  RECEIVE_MAX=2 (long)
 * sound:  RECEIVE_MAX=1 (long)
 * broken: EARLY_CONNACK   CONNACK before its commit (long)
 * broken: EARLY_PUBREC    PUBREC or PUBCOMP before its commit (long)
 * broken: EARLY_STREAM    the outbox is sent before its commit (long)
 * broken: EARLY_ANSWER    a stream is answered before the commit
 * broken: EARLY_PUBLISH   QoS 2 is sent before its commit
 * broken: EARLY_PUBREL    PUBREL before its commit (long)
 * broken: NO_TERM         a number without the term (long)
 * broken: NO_HIGHEST      the highest number is not stored
 * broken: GAP             a broken stream goes on (long)
 * broken: OLD_LEADER      the edge still hears a deposed leader
 * broken: OLD_EDGE        a replaced connection is heard (long)
 * broken: PLAIN_RESUME    opening again is taken for a reconnect
 * broken: PUBREL_LATE     after CONNACK, a PUBLISH overtakes the PUBREL before it (long)
 * broken: REACH           no rule is broken: a run with new leaders and a fault comes to its end */

#ifndef TERMS
#define TERMS 2            /* leaders of each shard */
#endif
#ifndef FAULTS
#define FAULTS 1           /* beside these: the publisher reconnects, the subscriber does, or the stream breaks */
#endif
#ifndef RECEIVE_MAX
#define RECEIVE_MAX 2      /* of the subscriber */
#endif
#define N 2                /* messages */
#define SLOTS (N * TERMS)  /* numbers in the queue; each leader begins behind those that are reserved */
#define NONE 0
#define BIT(k) (1 << (k))

mtype = { PUBLISH, PUBREC, PUBREL, PUBCOMP, QUEUED, RELEASED };
byte faults;
hidden byte k, j;

/* ---- the source shard ---- */
/* hasConn: the stored id is that of the client's newest connection. outbox: the number of each message, or NONE */
typedef Source { bool hasConn; bool idInUse; byte outbox[N] }
Source srcLog;             /* what is committed */
Source src[TERMS];         /* the memory of each leader */
byte srcTerm;
bool srcDirty[TERMS];
byte counter[TERMS];
byte unsafe[TERMS];        /* a bit for each message that is in the outbox, and not yet committed */
byte streamTo[TERMS];      /* the leader of the destination that the stream is open at */
byte streamed[TERMS];      /* a bit for each message that was sent since */
bool broken[TERMS];

/* ---- the destination shard ---- */
typedef Destination { bool hasConn; byte highest; mtype state[SLOTS]; byte msg[SLOTS] }
Destination dstLog;
Destination dst[TERMS];
byte dstTerm;
bool dstDirty[TERMS];
byte queued[TERMS];        /* numbers that this leader has given */
byte safeHighest[TERMS];   /* the highest number that it knows to be committed */
byte changed[TERMS];       /* a bit for each slot that waits for the commit */
byte sent[TERMS];          /* slots that it takes for in flight on this connection */
byte relSent[TERMS];       /* of these, those whose PUBREL has left */

/* ---- the publisher and its edge ---- */
byte pubMsg;               /* the message that it is at */
mtype kept = PUBLISH;      /* its packet without an answer, which the edge keeps */
byte acked;                /* messages that have had their PUBREC */
bool pubOpen = true;       /* it has its CONNACK */
byte pubAt;                /* the leader that the edge listens to */
bool isPassed;             /* that leader has the kept packet */
mtype answer[TERMS];
mtype oldKept; byte oldMsg;  /* what the edge that it has left still keeps */

/* ---- the subscriber and its edge ---- */
byte held;                 /* packet ids that the client has in use, a bit each */
byte got;                  /* messages that it has taken */
bool subOpen = true;
byte subAt;
byte passed;               /* the edge has passed on the numbers below this one */
mtype open[SLOTS];         /* of those that are not finished, the last packet that the edge has seen */

#define COUNT(b) (((b) & 1) + ((b) >> 1 & 1) + ((b) >> 2 & 1) + ((b) >> 3 & 1) + ((b) >> 4 & 1) + ((b) >> 5 & 1))

/* ---- the rules that variants break ---- */
#ifdef EARLY_CONNACK
#define MAY_CONNACK(dirty) true
#else
#define MAY_CONNACK(dirty) !dirty
#endif
#ifdef EARLY_PUBREC
#define MAY_ACK(t) true
#else
#define MAY_ACK(t) !srcDirty[t]
#endif
#ifdef EARLY_STREAM
#define MAY_STREAM(t, m) true
#else
#define MAY_STREAM(t, m) !(unsafe[t] & BIT(m))
#endif
#ifdef EARLY_ANSWER
#define ANSWERED(d) dst[d].highest
#else
#define ANSWERED(d) safeHighest[d]
#endif
#ifdef EARLY_PUBLISH
#define MAY_PUBLISH(t, s) true
#else
#define MAY_PUBLISH(t, s) !(changed[t] & BIT(s))
#endif
#ifdef EARLY_PUBREL
#define MAY_PUBREL(t, s) true
#else
#define MAY_PUBREL(t, s) !(changed[t] & BIT(s))
#endif
#ifdef NO_TERM
#define NUMBER(t) counter[t]
#else
#define NUMBER(t) (10 * t + counter[t])
#endif
#ifdef GAP
#define IS_WHOLE(t) true
#else
#define IS_WHOLE(t) !broken[t]
#endif
#ifdef OLD_LEADER
#define IS_HEARD(t) true
#else
#define IS_HEARD(t) (t == pubAt)
#endif
#ifdef OLD_EDGE
#define HEARS_OLD_EDGE(t) true
#else
#define HEARS_OLD_EDGE(t) !src[t].hasConn
#endif
#ifdef PUBREL_LATE
#define HOLDS_UP(t, s) (dst[t].state[s] == QUEUED && !(sent[t] & BIT(s)))
#else
#define HOLDS_UP(t, s) (dst[t].state[s] != NONE && !(sent[t] & BIT(s)))
#endif

inline copySource(to, from) {
  to.hasConn = from.hasConn; to.idInUse = from.idInUse;
  for (k : 0 .. N - 1) { to.outbox[k] = from.outbox[k] }; skip
}
inline copyDestination(to, from) {
  to.hasConn = from.hasConn; to.highest = from.highest;
  for (k : 0 .. SLOTS - 1) { to.state[k] = from.state[k]; to.msg[k] = from.msg[k] }; skip
}

/* The packet id and the outbox change in one batch. */
inline takePacket(t, packet, m) {
  srcDirty[t] = true;
  if
  :: packet == PUBREL -> src[t].idInUse = false
  :: packet == PUBLISH && !src[t].idInUse ->
     src[t].idInUse = true; counter[t]++; src[t].outbox[m] = NUMBER(t); unsafe[t] = unsafe[t] | BIT(m)
  :: else -> skip
  fi
}

/* So do the highest number and the queue. */
inline takeMessage(d, number, m) {
  if
  :: number > dst[d].highest && d >= subAt ->
     assert(queued[d] < N);                                     /* invariant 2 */
     k = N * d + queued[d]; queued[d]++;
     dst[d].highest = number; dst[d].state[k] = QUEUED; dst[d].msg[k] = m;
     changed[d] = changed[d] | BIT(k); dstDirty[d] = true
  :: else -> skip
  fi
}

inline release(t, s) { dst[t].state[s] = RELEASED; dst[t].msg[s] = 0; changed[t] = changed[t] | BIT(s); dstDirty[t] = true }
inline finish(t, s) {
  dst[t].state[s] = NONE; dst[t].msg[s] = 0; dstDirty[t] = true;
  sent[t] = sent[t] & ~BIT(s); relSent[t] = relSent[t] & ~BIT(s)
}

/* To save states: what can no longer matter of a deposed leader goes when the edge leaves it. */
inline leaveSource(old) {
#ifndef OLD_LEADER
  answer[old] = NONE; srcDirty[old] = false;
#endif
  for (k : 0 .. N - 1) { src[old].outbox[k] = (MAY_STREAM(old, k) -> src[old].outbox[k] : NONE) };
  src[old].hasConn = false; src[old].idInUse = false; counter[old] = 0; unsafe[old] = 0
}
inline leaveDestination(old) {
  for (k : 0 .. SLOTS - 1) { dst[old].state[k] = NONE; dst[old].msg[k] = 0 };
  dst[old].hasConn = false; dst[old].highest = 0; dstDirty[old] = false;
  queued[old] = 0; changed[old] = 0; sent[old] = 0; relSent[old] = 0
}

#define WAITS(t, m) (src[t].outbox[m] != NONE && !(streamed[t] & BIT(m)))
#define OLDEST(t) (WAITS(t, 0) -> 0 : 1)
#define IS_ANSWERED(t, m) (streamed[t] & BIT(m) && src[t].outbox[m] <= ANSWERED(streamTo[t]))

proctype sourceLeader(byte t) {
end:
  do
  /* commit */
  :: d_step { srcDirty[t] && t == srcTerm -> copySource(srcLog, src[t]); srcDirty[t] = false; unsafe[t] = 0 }

  /* the edge passes the publisher's packet on, and the answer back */
  :: d_step { pubOpen && pubAt == t && kept != NONE && !isPassed && answer[t] == NONE ->
       isPassed = true; takePacket(t, kept, pubMsg); answer[t] = (kept == PUBLISH -> PUBREC : PUBCOMP) }
  :: d_step { answer[t] != NONE && MAY_ACK(t) && IS_HEARD(t) ->
       assert(kept == (answer[t] == PUBREC -> PUBLISH : PUBREL));  /* invariant 4 */
       if
       :: answer[t] == PUBREC -> acked++; kept = PUBREL
       :: else -> pubMsg++; kept = (pubMsg < N -> PUBLISH : NONE)
       fi;
       answer[t] = NONE; isPassed = false }

  /* the edge opens again here, and will pass on what it has kept */
  :: d_step { pubOpen && pubAt < t ->
       assert(src[t].hasConn);                                  /* invariant 5 */
       leaveSource(pubAt); pubAt = t; isPassed = false }

  /* the publisher connects at another edge, which may ask a deposed leader; the old edge goes on replaying */
  :: d_step { (pubOpen && faults < FAULTS && kept != NONE && pubAt <= t) || (!pubOpen && pubAt < t) ->
       if :: pubOpen -> faults++; oldKept = kept; oldMsg = pubMsg :: else -> skip fi;
       for (k : 0 .. TERMS - 1) { src[k].hasConn = false }; srcLog.hasConn = false;
       if :: pubAt < t -> leaveSource(pubAt) :: else -> answer[t] = NONE fi;
       pubOpen = false; pubAt = t; isPassed = false; src[t].hasConn = true; srcDirty[t] = true }
  :: d_step { !pubOpen && pubAt == t && MAY_CONNACK(srcDirty[t]) -> pubOpen = true
#ifndef OLD_EDGE
       ; oldKept = NONE; oldMsg = 0                             /* to save states: by invariant 5 nobody hears it now */
#endif
     }
  :: d_step { oldKept != NONE && t >= pubAt && HEARS_OLD_EDGE(t) ->
       takePacket(t, oldKept, oldMsg); oldKept = NONE; oldMsg = 0 }

  /* the stream: the oldest that waits arrives, or is lost with the link */
  :: d_step { WAITS(t, OLDEST(t)) && MAY_STREAM(t, OLDEST(t)) && IS_WHOLE(t) ->
       j = OLDEST(t); streamed[t] = streamed[t] | BIT(j); takeMessage(streamTo[t], src[t].outbox[j], j) }
  :: d_step { WAITS(t, OLDEST(t)) && MAY_STREAM(t, OLDEST(t)) && faults < FAULTS ->
       faults++; broken[t] = true; streamed[t] = streamed[t] | BIT(OLDEST(t)) }
  /* it is opened anew, from the oldest message without an answer */
  :: d_step { broken[t] || streamTo[t] < dstTerm -> broken[t] = false; streamTo[t] = dstTerm; streamed[t] = 0 }
  /* an answer deletes from the outbox; a deletion that is not committed is as good as none */
  :: d_step { t == srcTerm && (IS_ANSWERED(t, 0) || IS_ANSWERED(t, 1)) ->
       j = (IS_ANSWERED(t, 0) -> 0 : 1);
       src[t].outbox[j] = NONE; srcLog.outbox[j] = NONE; streamed[t] = streamed[t] & ~BIT(j) }
  od
}

proctype destinationLeader(byte t) {
end:
  do
  /* commit */
  :: d_step { dstDirty[t] && t == dstTerm ->
       copyDestination(dstLog, dst[t]); safeHighest[t] = dst[t].highest; dstDirty[t] = false; changed[t] = 0
#ifdef NO_HIGHEST
       ; dstLog.highest = 0
#endif
     }

  /* the edge opens again here, and says how far the client is */
  :: d_step { subOpen && subAt < t ->
       assert(dst[t].hasConn);                                  /* invariant 5 */
       leaveDestination(subAt); subAt = t;
#ifndef PLAIN_RESUME
       for (j : 0 .. SLOTS - 1) {
         if
         :: j < passed && open[j] == NONE && dst[t].state[j] != NONE -> finish(t, j)
         :: open[j] != NONE -> sent[t] = sent[t] | BIT(j);
            if
            :: open[j] == PUBREC -> release(t, j)
            :: open[j] == PUBREL -> relSent[t] = relSent[t] | BIT(j)
            :: else -> skip
            fi
         :: else -> skip
         fi
       }; skip
#endif
     }

  /* the subscriber connects at another edge, which may ask a deposed leader */
  :: d_step { (subOpen && faults < FAULTS && subAt <= t) || (!subOpen && subAt < t) ->
       if :: subOpen -> faults++ :: else -> skip fi;
       for (k : 0 .. TERMS - 1) { dst[k].hasConn = false }; dstLog.hasConn = false;
       if :: subAt < t -> leaveDestination(subAt) :: else -> skip fi;
       for (k : 0 .. SLOTS - 1) { open[k] = NONE };
       passed = 0; subOpen = false; subAt = t; sent[t] = 0; relSent[t] = 0; dst[t].hasConn = true; dstDirty[t] = true }
  :: d_step { !subOpen && subAt == t && MAY_CONNACK(dstDirty[t]) -> subOpen = true }
  od
}

/* Slot s of the queue, between the leader that the edge listens to and the subscriber. */
#define BEFORE(s, i) (i < s && HOLDS_UP(subAt, i))
#define IS_NEXT(s) !(BEFORE(s, 0) || BEFORE(s, 1) || BEFORE(s, 2 % SLOTS) || BEFORE(s, 3 % SLOTS) || BEFORE(s, 4 % SLOTS))
#define IS_SENT(s) (sent[subAt] & BIT(s))
inline pass(s, packet) {
  open[s] = packet; sent[subAt] = sent[subAt] | BIT(s); passed = (s < passed -> passed : s + 1)
}

proctype slot(byte s) {
end:
  do
  :: d_step { subOpen && dst[subAt].state[s] == QUEUED && !IS_SENT(s) && IS_NEXT(s) && MAY_PUBLISH(subAt, s) &&
              COUNT(sent[subAt]) < RECEIVE_MAX ->
       j = 0; for (k : 0 .. SLOTS - 1) { j = j + (open[k] != NONE) };
       assert(s >= passed && j < RECEIVE_MAX);                   /* invariant 4 */
       pass(s, PUBLISH);
       if
       :: held & BIT(s) -> skip                                 /* the client takes it for a repetition */
       :: else -> assert(dst[subAt].msg[s] == got); got++; held = held | BIT(s)  /* invariants 2 and 3 */
       fi }
  :: d_step { open[s] == PUBLISH -> open[s] = PUBREC; release(subAt, s) }
  :: d_step { subOpen && dst[subAt].state[s] == RELEASED && !(relSent[subAt] & BIT(s)) && (IS_SENT(s) || IS_NEXT(s)) &&
              MAY_PUBREL(subAt, s) ->
       assert(open[s] != PUBREL);                               /* invariant 4 */
       pass(s, PUBREL); relSent[subAt] = relSent[subAt] | BIT(s); held = held & ~BIT(s) }
  :: d_step { open[s] == PUBREL -> open[s] = NONE; finish(subAt, s) }
  od
}

#define IN_SLOT(m, s) (dstLog.state[s % SLOTS] == QUEUED && dstLog.msg[s % SLOTS] == m)
#define IN_QUEUE(m) (IN_SLOT(m, 0) || IN_SLOT(m, 1) || IN_SLOT(m, 2) || IN_SLOT(m, 3) || IN_SLOT(m, 4) || IN_SLOT(m, 5))
#define IS_SAFE(m) (m >= acked || m < got || srcLog.outbox[m] != NONE || IN_QUEUE(m))

init {
  byte s;
  atomic {
    srcLog.hasConn = true; src[0].hasConn = true; dstLog.hasConn = true; dst[0].hasConn = true;
    run sourceLeader(0); run destinationLeader(0);
    for (s : 0 .. SLOTS - 1) { run slot(s) }
  }
  do
  /* a new leader starts with what is committed */
  :: atomic { srcTerm < TERMS - 1 -> d_step { srcTerm++; copySource(src[srcTerm], srcLog) }; run sourceLeader(srcTerm) }
  :: atomic { dstTerm < TERMS - 1 ->
       d_step { dstTerm++; copyDestination(dst[dstTerm], dstLog); safeHighest[dstTerm] = dstLog.highest };
       run destinationLeader(dstTerm) }
  :: !(IS_SAFE(0) && IS_SAFE(1)) -> assert(false)               /* invariant 1 */
  :: timeout -> break
  od;
  /* invariant 6: when nothing moves any more, all has arrived and nothing is left */
  assert(got == N && pubMsg == N && held == 0 && !srcLog.idInUse && srcLog.outbox[0] + srcLog.outbox[1] == NONE);
#ifdef REACH
  assert(faults < FAULTS)
#endif
}
