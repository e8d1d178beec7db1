address-settings:
  - match: q2
    max-size-messages: 50
    address-full-policy: block
