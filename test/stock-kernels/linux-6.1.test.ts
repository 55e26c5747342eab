import { lvmSuite } from './lvm-suite';

lvmSuite('6.1');
