/*
 * What show-gi draws around the line of generation identifiers (metadata.md 9.2).
 */

export const DRAWING_HEAD = `
       +--<  Current data generation UUID  >-
       |               +--<  Bitmap's base data generation UUID  >-
       |               |                 +--<  younger history UUID  >-
       |               |                 |         +-<  older history  >-
       V               V                 V         V
`;

export const DRAWING_09 = `                                                                    ^ ^ ^ ^ ^ ^ ^ ^ ^ ^ ^ ^ ^ ^
                                      -<  Data consistency flag  >--+ | | | | | | | | | | | | |
                             -<  Data was/is currently up-to-date  >--+ | | | | | | | | | | | |
                                  -<  Node was/is currently primary  >--+ | | | | | | | | | | |
 -<  This node was a crashed primary, and has not seen its peer since  >--+ | | | | | | | | | |
             -<  The activity-log was applied, the disk can be attached  >--+ | | | | | | | | |
        -<  The activity-log was disabled, peer is completely out of sync  >--+ | | | | | | | |
                              -<  This node was primary when it lost quorum  >--+ | | | | | | |
                                          -<  Node was/is currently connected  >--+ | | | | | |
                              -<  The peer's disk was out-dated or inconsistent  >--+ | | | | |
                                 -<   A fence policy other the dont-care was used  >--+ | | | |
                  -<  Node was in the progress of marking all blocks as out of sync  >--+ | | |
                     -<  At least once we saw this node with a backing device attached >--+ | |
              -<  The bitmap fully records the divergence from its base data generation  >--+ |
                              -<  The out-of-sync bits were set for blocks the peer lacks  >--+

`;

export const DRAWING_08 = `                                                                    ^ ^ ^ ^ ^ ^ ^
                                      -<  Data consistency flag  >--+ | | | | | |
                             -<  Data was/is currently up-to-date  >--+ | | | | |
                                  -<  Node was/is currently primary  >--+ | | | |
                                  -<  Node was/is currently connected  >--+ | | |
         -<  Node was in the progress of setting all bits in the bitmap  >--+ | |
                        -<  The peer's disk was out-dated or inconsistent  >--+ |
      -<  This node was a crashed primary, and has not seen its peer since   >--+

`;

export const COUNTER_DRAWING = `
                                        WantFullSync |
                                  ConnectedInd |     |
                               lastState |     |     |
                      ArbitraryCnt |     |     |     |
                ConnectedCnt |     |     |     |     |
            TimeoutCnt |     |     |     |     |     |
        HumanCnt |     |     |     |     |     |     |
Consistent |     |     |     |     |     |     |     |
   --------+-----+-----+-----+-----+-----+-----+-----+
`;
