bridges:
  - name: to-b
    urls: ["amqp://127.0.0.1:5673"]   # the script substitutes b's actual port
    user: guest
    password: guest
    queues: [q1, q2]
    forward: always
    remote-dispatch-type: auto        # always-sync and always-async isolate the queues too
