# The application needs no broker configuration: queues and topics are created on first use.
