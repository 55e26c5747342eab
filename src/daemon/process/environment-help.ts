/** The end of `drbdd --help`. */
export const ENVIRONMENT_HELP = `
Environment (all variables are in drbdd(8)):
  UDRBD_RUN_DIR               run directory
  UDRBD_VOTES_DIR             where votes for quorum are stored
  __DRBD_NODE__               name of this host
  UDRBD_BLOCK_DEVICES         yes or no: create /dev/drbdN (needs root)
  UDRBD_BLOCK_DRIVER          auto, ublk or loop: what /dev/drbdN is
  UDRBD_DEVICE_DIR            directory to use instead of /dev
  UDRBD_DISK_IO               auto, threads or cached: how disks are reached
  UDRBD_POLL_MICROSECONDS     how long to poll between requests (default 300)
  UDRBD_ENCRYPT               no: replicate in clear text if the peer says so too
  UDRBD_METRICS               HOST:PORT, or "socket": where to serve metrics
  UDRBD_NBD_LISTEN            HOST:PORT on which to serve all volumes over NBD
  UDRBD_NBD_ALLOW             addresses and networks that may connect there
  UDRBD_NBD_READ_ONLY         yes: refuse writes there
  UDRBD_NBD_TLS_CERTIFICATES  directory with certificates: require TLS there
  UDRBD_NBD_TLS_PSK           file with pre-shared keys: require TLS there
  UDRBD_USERMODE_HELPER       program that runs handlers, or "disabled"
  UDRBD_MAX_PARALLEL_RESYNCS  devices that may resync at once (default 0: all)
  UDRBD_WORKERS               most worker processes (default: one for each CPU)
  UDRBD_RESIDENT              no: start no process to speed up commands
  UDRBD_RESTART_WAIT          seconds that I/O waits after a crash (default 20)
  UDRBD_STOP_WAIT             seconds to wait for devices in use (default 60)

SIGTERM waits until the devices are unused, takes all resources down and ends
the daemon. A second SIGTERM skips the wait.`;
