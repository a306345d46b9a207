/* SPDX-License-Identifier: Apache-2.0
 *
 * Invariant 12: a repeated import changes nothing, and an import loses nothing.
 *
 * A node imports a local session with one message and one subscription, in that order; a second message is published at any time.
 * The node starts again once, and the shard changes its leader once. Meanwhile the client is connected elsewhere: it
 * takes what is committed, and unsubscribes when it has both messages.
 *
 * sound:  SOUND
 * broken: UNNUMBERED    the subscription is imported without a number
 * broken: RENUMBERED    the importer numbers anew after a start
 * broken: EARLY_DELETE  the local session goes before the shard has committed all
 * broken: EARLY_STOP    the local session takes no more messages before the subscription has passed the barrier
 * broken: NO_FLUSH      the local session does not wait for messages that are on their way to it
 * broken: REACH         no rule is broken: all is imported twice, after the client has unsubscribed */

#define SUBSCRIPTION 1
#define ITEMS 3

byte items = 2;           /* on the importer's disk */
byte sent, answered, starts;
bool isLocal = true, isPublished, isOnItsWay, hasPassedBarrier, isFlushed, wasRepeated;

typedef Shard { byte highest; bool isSubscribed; byte queued[ITEMS] }
Shard log, mem;
bool dirty, hasUnsubscribed;
byte term;
hidden byte k;

#ifdef RENUMBERED
#define NUMBER(i) (starts * ITEMS + i + 1)
#else
#define NUMBER(i) (i + 1)
#endif
#ifdef UNNUMBERED
#define IS_NEW(i) (i == SUBSCRIPTION || NUMBER(i) > mem.highest)
#else
#define IS_NEW(i) (NUMBER(i) > mem.highest)
#endif
#ifdef EARLY_DELETE
#define SAFE sent
#else
#define SAFE answered
#endif
#ifdef EARLY_STOP
#define LOCAL_TAKES (isLocal && sent == 0)
#else
#define LOCAL_TAKES (isLocal && !isFlushed)
#endif
#ifdef NO_FLUSH
#define MAY_FLUSH hasPassedBarrier
#else
#define MAY_FLUSH (hasPassedBarrier && !isOnItsWay)
#endif

inline copy(to, from) {
  to.highest = from.highest; to.isSubscribed = from.isSubscribed;
  for (k : 0 .. ITEMS - 1) { to.queued[k] = from.queued[k] }; skip
}

init {
  do
  :: d_step { isLocal && sent < items ->
       if
       :: IS_NEW(sent) ->
          if :: sent == SUBSCRIPTION -> mem.isSubscribed = true :: else -> mem.queued[sent]++ fi;
          mem.highest = (NUMBER(sent) > mem.highest -> NUMBER(sent) : mem.highest); dirty = true
       :: else -> wasRepeated = wasRepeated || hasUnsubscribed
       fi;
       sent++ }
  :: d_step { dirty -> copy(log, mem); dirty = false }
  :: d_step { answered < sent && !dirty -> answered = sent }
  :: d_step { !hasPassedBarrier && log.isSubscribed -> hasPassedBarrier = true }
  :: d_step { !isFlushed && MAY_FLUSH -> isFlushed = true }
  :: d_step { isLocal && SAFE == items && !LOCAL_TAKES -> isLocal = false }

  /* the second message goes by the route that its node knows: here the local one, or the shard's */
  :: d_step { !isPublished ->
       isPublished = true;
       if
       :: hasPassedBarrier -> mem.queued[2]++; log.queued[2]++
       :: else -> isOnItsWay = true
       fi }
  :: d_step { isOnItsWay -> isOnItsWay = false; items = items + LOCAL_TAKES }
  :: d_step { !hasUnsubscribed && !dirty && hasPassedBarrier && log.queued[0] && log.queued[2] ->
       hasUnsubscribed = true; mem.isSubscribed = false; log.isSubscribed = false }

  :: d_step { starts == 0 && isLocal -> starts++; sent = 0; answered = 0 }
  :: d_step { term == 0 -> term++; copy(mem, log); dirty = false; sent = answered }
  :: timeout -> break
  od;
  assert(!isLocal && log.queued[0] == 1 && log.queued[2] == 1 && !log.isSubscribed);
#ifdef REACH
  assert(!wasRepeated);
#endif
}
