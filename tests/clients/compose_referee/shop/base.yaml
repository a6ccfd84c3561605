services:
  server: {image: "app:1", stop_signal: KILL, environment: {INHERITED: "yes"}, deploy: {update_config: {monitor: 100ms}}}
