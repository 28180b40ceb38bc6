/** Ends the message of every rejected change that the existing data depends on. */
export const moveAdvice = "To apply it, move the data to a new stack (docs/move.md)";
