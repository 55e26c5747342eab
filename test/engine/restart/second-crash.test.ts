/** A daemon crashes again before it has given a resource back to its users: the next one knows what this one has found. */
import { tracedOn } from '../../simulation/on-layout';

test.each(['crash b, until disk-operation 7', 'kill b, until disk-operation 1'])(
  'the users of a former Primary get errors if a peer has written meanwhile (%s)',
  (loss) => {
    const waitsForQuorum = 'slow-disk b 58,; crash a, until packet 2; down b';
    const peerWrites = 'up b, until disk-operation 3; write,';
    const { finding, trace } = tracedOn('tiebreaker', waitsForQuorum, peerWrites, loss, 'crash a');
    expect(finding).toBeUndefined();
    expect(trace).toContainEqual(expect.stringMatching(/after the crash: \S+ was promoted meanwhile/));
  },
);
