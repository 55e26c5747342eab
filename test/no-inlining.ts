/** Jest compiles the engine anew for each file, and none runs long enough to earn back the time for inlining. */
import v8 from 'node:v8';

v8.setFlagsFromString('--no-turbo-inlining');
