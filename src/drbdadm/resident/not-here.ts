/** A command that needs a process of its own was given to the resident, which had done nothing of it yet. */
export class NotHere extends Error {
  constructor() {
    super('this command needs a process of its own');
  }
}
