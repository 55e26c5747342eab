export function usageText(programName: string): string {
  return `
USAGE: ${programName} [--force] [--quiet] DEVICE FORMAT [FORMAT ARGS...] COMMAND [CMD ARGS...]

FORMATS:
  v06 minor
  v07 device index
  v08 device index
  v09 device index

COMMANDS:
  get-gi --node-id {val} 
  show-gi --node-id {val} 
  dump-md 
  cbt-dump [--mode={dirty,zero}] [--start-offset {val}] [--max-extents {val}] [--data-device {device}]
  dump-superblock [--output-format={binary,hex,json}]
  hexdump-superblock 
  restore-md file [--max-peers {val}] [--peers {val}]
  verify-dump file
  convert-dump file [--peers {val}] [--bitmap-slots {val}] [--bitmap-block-size {val}]
  apply-al 
  wipe-md 
  outdate 
  invalidate 
  dstate 
  check-resize 
  create-md [--effective-size {val}] [--diskful-peers {val}] [--peer-max-bio-size {val}] [--al-stripes {val}] [--al-stripe-size-kB {val}] [--bitmap-block-size {val}] [--peers {val}] [--bitmap-slots {val}] [--initialize-bitmap={automatic,zeroout,pwrite,set-all,skip}] [--initial-current-uuid={generate,val}] [--consistent] [--uptodate] [--peers-outdated] [--rotate-uuids] {max_peers}
  forget-peer --node-id {val} 
  repair-md [--node-id {val}] [--tentative]
`;
}
