shoal_library(overlaynet_address DIR address PURE USES base)
shoal_library(overlaynet_wire DIR wire PURE USES base overlaynet_address)
shoal_library(overlaynet_path DIR path PURE USES base overlaynet_address)
shoal_library(overlaynet_names DIR names PURE USES base overlaynet_address)
shoal_library(overlaynet_rules DIR rules PURE USES base overlaynet_address overlaynet_names)
shoal_library(overlaynet_datapath DIR datapath USES base base_sys overlaynet_address overlaynet_wire overlaynet_path
  LIBS PkgConfig::SODIUM Threads::Threads ${IPSEC_MB})
shoal_library(overlaynet_kernel DIR kernel USES base base_sys overlaynet_address overlaynet_wire overlaynet_rules
  overlaynet_datapath LIBS PkgConfig::MNL PkgConfig::BPF Threads::Threads)
shoal_library(overlaynet_control DIR control USES base base_sys base_threads overlaynet_address overlaynet_wire
  overlaynet_path overlaynet_rules overlaynet_datapath overlaynet_kernel LIBS PkgConfig::UV)
shoal_library(overlaynet_services DIR services USES base base_sys base_threads overlaynet_address overlaynet_names
  overlaynet_rules overlaynet_kernel overlaynet_control LIBS PkgConfig::UV)
shoal_library(overlaynet DIR . USES base overlaynet_address overlaynet_wire overlaynet_path overlaynet_names
  overlaynet_rules overlaynet_datapath overlaynet_kernel overlaynet_control overlaynet_services)
