/** The commands of drbd-proxy-ctl, for people. */
export const COMMAND_HELP = `Commands:
  add connection NAME INSIDE FAR-OUTSIDE OUTSIDE DRBD [--OPTION=VALUE...]
                              add a connection; 'drbdadm proxy-up' does this
  del connection NAME         remove it; 'drbdadm proxy-down' does this
  set memlimit NAME SIZE      size of the buffer, such as 512M
  set bwlimit NAME RATE       bytes a second on the link, such as 2M; 0: no limit
  set OPTION NAME VALUE       any other option of the section proxy { }
  set plugin NAME INDEX TEXT  compression, such as 'zstd level 3'; 'end' ends the list
  set loglevel LEVEL          error, warning, info or debug
  show                        the connections and their addresses
  show [h]connections         their status and traffic; with h in KiB, MiB and GiB
  show [h]subconnections      the traffic of DRBD's two streams
  show memusage               how full each buffer is
  show proxy-settings NAME    options and plugins, as in drbd.conf
  show avail-plugins          the plugins that this machine has
  print statistics            all figures, in the text format of Prometheus
  version                     the release of the running proxy
  shutdown                    end the proxy; DRBD resyncs what was in the buffers
`;
