# Compose accepts this file. The deploy must refuse each line that is marked, and name it.
x-shoal: {survive: true}
services:
  additional-contexts: {build: {additional_contexts: {a: .}}} # named
  cache-to: {build: {cache_to: [a]}} # named
  entitlements: {build: {entitlements: [network.host]}} # named
  isolation: {build: {isolation: default}} # named
  no-cache-filter: {build: {no_cache_filter: [a]}} # named
  privileged: {build: {privileged: true}} # named
  provenance: {build: {provenance: true}} # named
  sbom: {build: {sbom: true}} # named
  secrets: {build: {secrets: [key]}} # named
  ssh: {build: {ssh: [default]}} # named
  ulimits: {build: {ulimits: {nofile: 5}}} # named
secrets: {key: {file: /dev/null}}
