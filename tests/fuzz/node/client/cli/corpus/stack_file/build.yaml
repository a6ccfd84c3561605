services:
  a: {build: .}
  b:
    image: b
    build: {context: ~/b, args: [A=1, HOME], labels: {l: v}, extra_hosts: [h=::1], tags: [t], shm_size: 1m, ssh: []}
