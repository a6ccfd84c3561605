shoal_library(gossip DIR . PURE USES base)
