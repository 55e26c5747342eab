import { SetupError } from '../command/setup-error';

/** The program that reads an image has failed, which says nothing about the image. */
export class NoVerdict extends SetupError {}
