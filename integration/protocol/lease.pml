/* A message whose effect no transaction can hold: WrapLease.
 *
 * Any number of deliveries of one message, WORKERS at a time, also after an ack, and at most FAULTS faults.
 * Each #ifdef is a mutant. docs/protocol.md explains all of it.
 */
#define WORKERS 2
#define FAULTS 4
#define NOBODY WORKERS

mtype = { none, held, processed, grant, confirm, release };

mtype record = none; /* committed */
byte token;          /* lease_token: of the record, if it is held */
bool live;           /* lease_until has not passed */
bool claimed;        /* a transaction that has not ended has inserted the record: whoever else inserts it waits */

bool behind;         /* the clock was set back to before every token */
byte drawn = 1;      /* the highest token that any grant has chosen, committed or not */
byte granted;        /* the last committed token */
byte lease[WORKERS]; /* the token of each worker's lease, which he extends; or 0 */
byte effects;
bool acked;

byte faults;
byte dying = NOBODY; /* the worker whose process ends now */

#define FAULT faults < FAULTS -> faults++

/* Statements that the server has and whose client has no answer. */
chan late = [FAULTS] of { mtype, byte /* token */ };

#ifdef NO_TOKEN
#define OF(t) true
#else
#define OF(t) (token == t)
#endif

/* The conditions of Complete and Release in internal/sqlgen/sql/lease.sql.tmpl.
 * The mutant uses Confirm instead of Complete. */
#ifdef END_IS_FINAL
#define CONFIRMS(t) (OF(t) && (record == processed || record == held && live))
#else
#define CONFIRMS(t) (OF(t) && record != none)
#endif
#define RELEASES(t) (OF(t) && record == held && live)

/* A token is the clock, or a step above the token that it replaces. Only the order and equality of tokens are modelled. */
#if defined(CLOCK_ONLY)
#define ABOVE_STALE 1
#elif defined(FIXED_STEP)
#define ABOVE_STALE (stale + 1)
#else
#define ABOVE_STALE drawn
#endif
#define NEW_TOKEN (behind -> (record == held -> ABOVE_STALE : 1) : drawn)

inline granting(t) {
	assert(t > granted);
	granted = t; record = held; token = t; live = true; claimed = false
}

inline releasing() {
	if
#ifndef RELEASE_FORGETS_TOKEN
	:: behind -> live = false
#endif
	:: else -> record = none
	fi
}

inline confirming(t) {
	assert(t == granted); /* nobody has had the message since */
	record = processed
}

active [WORKERS] proctype worker() {
	byte stale; /* the lease that has ended and is to give way */

deliver: {
		atomic { lease[_pid] = 0; stale = 0 };
claim:		if
		:: atomic { !claimed && (record == none || record == held && token == stale) ->
			drawn++; lease[_pid] = NEW_TOKEN; stale = 0;
			if
			:: granting(lease[_pid])
			:: FAULT; claimed = true; late!grant, lease[_pid]; goto claim /* COMMIT is unknown */
			fi }
		:: atomic { !claimed && record == held && token == lease[_pid] && live }  /* that COMMIT had taken place */
		:: atomic { !claimed && record == held && token != lease[_pid] && live -> goto deliver } /* ErrInFlight */
		:: atomic { !claimed && record == held && token != stale && !live -> stale = token; goto claim }
		:: atomic { !claimed && record == processed -> goto ack }
		:: atomic { claimed -> goto deliver } /* it has waited for too long */
		fi;
		atomic { assert(lease[0] != lease[1]); effects++; assert(effects <= 1 + faults) };
		if
		:: true
		:: atomic { FAULT; goto giveUp } /* the handler has failed */
		fi;
settle:		if
		:: atomic { !claimed && CONFIRMS(lease[_pid]) -> confirming(lease[_pid]); goto ack }
		:: atomic { !CONFIRMS(lease[_pid]) -> assert(record == none || token != lease[_pid]); goto deliver } /* ErrLeaseLost */
		:: atomic { FAULT; late!confirm, lease[_pid]; goto settle }
		fi;
giveUp:		if
		:: atomic { RELEASES(lease[_pid]) -> releasing(); goto deliver }
		:: atomic { !RELEASES(lease[_pid]) -> goto deliver }
		:: atomic { FAULT; late!release, lease[_pid]; goto deliver }
		fi;
ack:		atomic { assert(effects > 0); acked = true; goto deliver }
	} unless {
		atomic { dying == _pid -> dying = NOBODY; goto deliver }
	}
}

/* The server gets to the late statements when it will, or never. */
active proctype server() {
	byte t;
end:	do
	:: atomic { late?grant, t ->
		if
		:: granting(t)
		:: claimed = false
		fi }
	:: atomic { late?confirm, t ->
		if
		:: !claimed && CONFIRMS(t) -> confirming(t)
		:: true
		fi }
	:: atomic { late?release, t ->
		if
		:: RELEASES(t) -> releasing()
		:: true
		fi }
	od
}

#define EXTENDED (token == lease[0] || token == lease[1])

active proctype clock() {
end:	do
	:: atomic { record == held && live && !EXTENDED -> live = false }
	:: atomic { record == held && live && EXTENDED && FAULT; live = false } /* he was stopped, or cut off, for too long */
	:: atomic { record == held && !live && !claimed && EXTENDED -> live = true }  /* a late extension */
	:: atomic { record == held && !live && !claimed && !behind -> record = none } /* a sweep */
	:: atomic { record == held && !behind && FAULT; behind = true }
	:: atomic { behind -> behind = false }
	od
}

active proctype fate() {
end:	do
	:: atomic { dying == NOBODY && FAULT; select(dying : 0 .. WORKERS-1) }
	od
}

ltl ends { <> acked }
