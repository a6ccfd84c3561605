shoal_library(node_driver DIR driver USES base raft gossip LIBS PkgConfig::UV PURE_FILES gossip_detour.c
  raft_lateness.c)
shoal_library(node_link DIR link USES base base_sys node_identity node_driver base_crypto LIBS PkgConfig::UV
  PkgConfig::CRYPTO PURE_FILES attempts.c frame.c hello.c msg.c mux.c queue.c relay_head.c sched.c stream.c)
