"""An RPC server or client of oslo.messaging, as in an OpenStack service."""

import logging
import os
import sys

import oslo_messaging
from oslo_config import cfg

import worker_events


class Endpoint:
    def work(self, context, text):
        worker_events.work(text)

    def hear(self, context, text):
        worker_events.record("heard", text)

    def upper(self, context, text):
        return text.upper()


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
cfg.CONF(sys.argv[1:])
transport = oslo_messaging.get_rpc_transport(cfg.CONF, f"rabbit://guest:guest@{os.environ['BROKER']}/")
if worker_events.NAME == "client":
    client = oslo_messaging.get_rpc_client(transport, oslo_messaging.Target(topic="tasks"))
    worker_events.serve_commands(
        send=lambda text: client.cast({}, "work", text=text),
        broadcast=lambda text: client.prepare(fanout=True).cast({}, "hear", text=text),
        call=lambda text: client.call({}, "upper", text=text))
else:
    target = oslo_messaging.Target(topic="tasks", server=worker_events.NAME)
    oslo_messaging.get_rpc_server(transport, target, [Endpoint()], executor="threading").start()
    sys.stdin.read()
