/** The program of a rehearsal's threads. It is a bundle of its own, so that `udrbd` starts without the engine. */
import { serveJobs } from '../../simulation/thread-pool';
import { jobs } from './jobs';

serveJobs(jobs);
