shoal_library(raft DIR . PURE USES base)
