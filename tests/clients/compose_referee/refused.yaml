# Compose accepts this file. The deploy must refuse each line that is marked, and name it.
x-shoal: {survive: true}
services:
  mount: {image: "app:1", volumes: [{type: volume, target: /a, image: {subpath: bin}}]} # named
secrets:
  driven: {file: /dev/null, driver: a, driver_opts: {a: b}} # named
