"""Sends payments with duplicates through BabelQueue's Redis transport, and prints the distinct payments as JSON.

Usage: producer.py REDIS_URL PAYMENTS DUPLICATES
"""

import json
import random
import sys

from babelqueue import BabelQueue, EnvelopeCodec

QUEUE = "payments"


def main(url: str, payments: int, duplicates: int) -> None:
    rng = random.Random(1)
    transport = BabelQueue(url).transport
    envelopes = [
        # The amounts do not fit a float64, and the accounts are not ASCII.
        EnvelopeCodec.make("urn:babel:payments:requested", {"account": f"café-{n % 7}", "cents": 2**53 + n}, queue=QUEUE)
        for n in range(payments)
    ]
    # Half of the duplicates follow their original directly and race with it. The rest come later, as retries.
    racing = rng.choices(range(payments), k=duplicates // 2)
    late = [{**e, "attempts": 1} for e in rng.choices(envelopes, k=duplicates - len(racing))]
    for e in [envelopes[n] for n in sorted([*range(payments), *racing])] + late:
        transport.publish(QUEUE, EnvelopeCodec.encode(e))
    json.dump([{"id": e["meta"]["id"], **e["data"]} for e in envelopes], sys.stdout)


if __name__ == "__main__":
    main(sys.argv[1], int(sys.argv[2]), int(sys.argv[3]))
