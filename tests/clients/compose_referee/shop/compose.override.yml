services:
  web: {environment: {OVERRIDDEN: later}}
