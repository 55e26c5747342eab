/** What drbdadm has beyond the real one's commands. */
export { explainCommand, extraHelp, moreCommandsText } from '../help/command-help';
export { runExtraCommand } from '../own-commands/config-commands';
export { runLiveCommand } from '../own-commands/status-commands';
export { commandsText } from '../help/command-help';
export { commandAdvice, droppedWordsText } from '../help/typing-errors';
