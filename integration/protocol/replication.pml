/* Guard.Process on a primary with a synchronous standby.
 *
 * Any number of deliveries of one message, WORKERS at a time. Until it is calm, waits for the standby are cancelled and
 * connections break any number of times, and the primary restarts or fails over up to OUTAGES times.
 * Each #ifdef is a mutant. See docs/protocol.md.
 */
#define WORKERS 2
#define OUTAGES 3

byte primary; /* effects committed on the primary, each with the message's record */
byte standby; /* those that the standby has */
bool claimed; /* a transaction has inserted the record and is open or waits for the standby: other claims wait */
bool unsent[WORKERS]; /* the standby lacks the WAL of this worker's last COMMIT */
byte identity;        /* the primary's start time */
bool acked;
bool calm;

#define CONNECTED (server == identity)

/* A COMMIT is local first and then waits. However the wait ends, the transaction stays committed and becomes visible. */
#define AWAIT_STANDBY(holdsClaim, confirmed, warned, unknown) \
	if \
	:: atomic { CONNECTED && !unsent[_pid] -> claimed = claimed && !holdsClaim; goto confirmed } \
	:: atomic { CONNECTED && !calm -> claimed = claimed && !holdsClaim; goto warned }  /* pg_cancel_backend */ \
	:: atomic { CONNECTED && !calm -> claimed = claimed && !holdsClaim; goto unknown } /* the context ends */ \
	:: atomic { !CONNECTED -> goto unknown } \
	fi

#ifdef IGNORE_COMMIT_NOTICE
#define COMMIT_WARNED ack
#else
#define COMMIT_WARNED barrier
#endif

#ifdef NO_RESOLVER_BARRIER
#define RESOLVED ack
#else
#define RESOLVED barrier
#endif

#ifdef NO_DUPLICATE_BARRIER
#define DUPLICATE ack
#else
#define DUPLICATE barrier
#endif

#ifdef IGNORE_BARRIER_NOTICE
#define BARRIER_WARNED ack
#else
#define BARRIER_WARNED deliver /* ErrNotReplicated */
#endif

#ifdef IGNORE_BARRIER_ERROR
#define BARRIER_FAILED ack
#else
#define BARRIER_FAILED deliver /* ErrNotReplicated */
#endif

active [WORKERS] proctype worker() {
	byte server;    /* the identity that the claim or lookup returned */
	bool resolving; /* a COMMIT of this delivery had no response */

deliver:
	atomic { resolving = false; server = 0 };
claim:	if
	:: atomic { !claimed && primary == 0 -> server = identity; claimed = true }
	:: atomic { !claimed && primary > 0 && resolving -> server = identity; goto RESOLVED }
	:: atomic { !claimed && primary > 0 && !resolving -> server = identity; goto DUPLICATE }
	:: atomic { claimed || !calm -> goto deliver } /* a timeout, or the worker dies */
	fi;
	if
	:: atomic { CONNECTED -> primary++; assert(primary == 1); unsent[_pid] = true }
	:: atomic { CONNECTED && !calm -> claimed = false; goto resolve } /* COMMIT never arrives */
	:: atomic { !CONNECTED -> goto resolve }
	fi;
	AWAIT_STANDBY(true, ack, COMMIT_WARNED, resolve);
resolve:
	atomic { resolving = true; goto claim };

barrier: /* on any connection, so possibly on another server */
#ifdef NO_IDENTITY_CHECK
	server = identity;
#endif
	if
	:: atomic { server == identity ->
#ifdef BARRIER_WITHOUT_WAL /* such a COMMIT does not wait */
		unsent[_pid] = false
#else
		unsent[_pid] = true
#endif
	}
	:: atomic { server != identity || !calm -> goto deliver } /* ErrNotReplicated */
	fi;
	AWAIT_STANDBY(false, ack, BARRIER_WARNED, BARRIER_FAILED);

ack:	atomic { acked = true; goto deliver }
}

/* WAL arrives in order, after any delay: a standby that has a COMMIT has everything before it. */
active proctype walSender() {
end:	do
	:: atomic { unsent[0] || unsent[1] || standby != primary -> standby = primary; unsent[0] = false; unsent[1] = false }
	od
}

active proctype outages() {
end:	do
	:: atomic { !calm && identity < OUTAGES ->
		identity++; claimed = false;
		if
		:: skip              /* a restart keeps local commits */
		:: primary = standby /* a failover; the new primary gets a synchronous standby of its own */
		fi }
	od
}

/* This can run in any state: an acked message has its effect, whichever server is the primary by then. */
active proctype audit() {
end:	acked -> assert(primary > 0)
}

active proctype weather() { calm = true }

ltl ends { <> acked }
