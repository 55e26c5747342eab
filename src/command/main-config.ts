import path from 'node:path';
import { defaultConfigFile } from '../config/load-config';

export const mainConfigFile = (): string => path.resolve(process.env.UDRBD_CONFIG || defaultConfigFile());
