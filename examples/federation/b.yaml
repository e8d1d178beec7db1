federations:
  - name: with-a
    urls: ["amqp://127.0.0.1:5672"]   # the script substitutes a's actual port
    user: guest
    password: guest
    queues: [work]
    duplex: true
    consumer-window-size: 0           # pull only while local consumers have excess capacity
