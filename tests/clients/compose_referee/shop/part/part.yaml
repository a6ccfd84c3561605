services:
  part: {image: "app:1", command: [sleep, 1d], stop_signal: KILL, environment: {PART: $PART}, deploy: {update_config: {monitor: 100ms}}}
