# The frameworks need no broker configuration.
