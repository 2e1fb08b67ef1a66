"""Serves moto on a loopback port until standard input ends. Usage: serve.py PORT [JOURNAL]."""

import logging
import os
import sys

from moto.moto_server.threaded_moto_server import ThreadedMotoServer

import aws_rules
import journal
import long_queues
import threads

long_queues.apply()
aws_rules.apply()
if len(sys.argv) > 2:
    journal.apply(sys.argv[2])
threads.apply()

logging.getLogger("werkzeug").setLevel(logging.ERROR)
ThreadedMotoServer("127.0.0.1", int(sys.argv[1]), verbose=False).start()
sys.stdin.read()
os._exit(0)
