/* Records that expire: Guard.Process with Config.Retention, beside Guard.Sweep.
 *
 * Deliveries of one message, WORKERS at a time, come at any time. With -DTIMED=1 the message's own time is known. Times are
 * ages in ticks, so that the clock never has to stop. Each #ifdef is a mutant. docs/protocol.md explains all of it.
 */
#define WORKERS 2
#define RETENTION 2
#define TOLERANCE 1 /* FutureTolerance: the producer's clock is ahead by that */
#define CLAIM 1     /* record.Table.ClaimTimeout */
#ifndef TIMED
#define TIMED 0
#endif

bool recorded;           /* the record is committed */
byte age;                /* of the record; and when it was removed, as if it were there */
bool done;               /* there was a record, and an effect with it */
bool claimed;            /* a transaction that has not ended has inserted or deleted the record: whoever inserts it waits */
byte claimAge;           /* of the record that it has inserted */
bool late;               /* it was sent COMMIT, and its client has no answer */
short made = -TOLERANCE; /* the age of the message */
bool twice;              /* there is a second effect: ever, where the message's time is known, or else within RETENTION */
bool acked, parked;
bool calm;               /* from now on no connection breaks and no handler fails */

byte asked[WORKERS];     /* 0, or a claim is on its way: 1 since this tick, 2 since the one before */
byte ours[WORKERS];      /* 0, or the delivery has made a record: 1 in this tick, 2 in the one before, … */
bool stale[WORKERS];     /* the delivery has found this record, and that it has expired */

#define SINCE (asked[_pid] - 1)
#define TOO_OLD(since) (TIMED && !ours[_pid] && made - since > RETENTION)
#define EXPIRED (recorded && !ours[_pid] && age > RETENTION)

inline change(exists) {
	recorded = exists; claimed = false; stale[0] = false; stale[1] = false
}

inline commit() {
	change(true);
	done = true; age = claimAge; claimAge = 0
}

inline rollback() {
	claimed = false; claimAge = 0
}

active [WORKERS] proctype worker() {
deliver:
	atomic { ours[_pid] = 0; stale[_pid] = false };
attempt:
	asked[_pid] = 1;
	if
	:: atomic { !TOO_OLD(SINCE) && !claimed && (!recorded || stale[_pid]) ->
		twice = done && (TIMED || age - SINCE <= RETENTION);
		assert(!twice);
		claimed = true; claimAge = SINCE;
		ours[_pid] = (ours[_pid] -> ours[_pid] : 1);
		asked[_pid] = 0; stale[_pid] = false }
	:: atomic { TOO_OLD(SINCE) || !claimed && recorded && !stale[_pid] -> asked[_pid] = 0; goto look }
	:: atomic { claimed || !calm -> asked[_pid] = 0; goto deliver }
	fi;
	if
	:: atomic { commit(); goto ack }
	:: atomic { !calm -> late = true; goto attempt }
	:: atomic { !calm -> late = true; goto deliver }
	:: atomic { !calm -> rollback(); goto attempt }
	:: atomic { !calm -> rollback(); goto deliver }
	fi;
look:
	atomic {
		if
		:: (!recorded || EXPIRED) && TOO_OLD(0) -> goto park
		:: !recorded && !TOO_OLD(0) -> goto attempt
		:: EXPIRED && !TOO_OLD(0) && !(TIMED && made + TOLERANCE >= age) -> stale[_pid] = true; goto attempt
		:: else -> goto ack
		fi
	};
ack:
	atomic { assert(done); acked = true; goto deliver };
park:
	atomic { assert(made > RETENTION); parked = true; goto deliver }
}

active proctype server() {
end:	do
	:: atomic { late -> late = false;
		if
		:: commit()
		:: rollback()
		fi }
	od
}

#ifdef NO_CLAIM_TIME
#define REMOVABLE (recorded && age > RETENTION + TOLERANCE)
#else
#define REMOVABLE (recorded && age > RETENTION + TOLERANCE + CLAIM)
#endif
#ifdef NO_RETEST
#define STILL_REMOVABLE recorded
#else
#define STILL_REMOVABLE REMOVABLE
#endif

active proctype sweeper() {
end:	do
	:: REMOVABLE ->
		if
		:: atomic { !claimed && STILL_REMOVABLE -> assert(age > RETENTION); claimed = true }
		:: atomic { claimed || !STILL_REMOVABLE -> goto end }
		fi;
		if
		:: atomic { change(false) }
		:: atomic { !calm -> rollback() }
		fi
	od
}

#define MOST (RETENTION + TOLERANCE + CLAIM + 1) /* where ages stop growing */
#define GROW(n) n = (n < MOST -> n + 1 : n)
#define COUNT(n) n = (n -> n + 1 : 0)

/* No claim takes longer than CLAIM, and no delivery longer than RETENTION from its first claim on. */
#define MAY_TICK(w) (asked[w] <= CLAIM && ours[w] <= RETENTION)

active proctype time() {
end:	do
	:: d_step { MAY_TICK(0) && MAY_TICK(1) ->
		GROW(made);
		age = (done && age < MOST -> age + 1 : age);
		claimAge = (claimed && claimAge < MOST -> claimAge + 1 : claimAge);
		COUNT(asked[0]); COUNT(asked[1]);
		COUNT(ours[0]); COUNT(ours[1]) }
	od
}

active proctype weather() { calm = true }

ltl ends { <> (acked || parked) }
