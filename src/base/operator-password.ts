/** The rule for the password of an operator, who may be able to change the whole pair. */
export const OPERATOR_PASSWORD_LENGTH_MIN = 8;

/** Returns null if the password is long enough. */
export const operatorPasswordIssue = (password: string): string | null =>
  Array.from(password).length < OPERATOR_PASSWORD_LENGTH_MIN
    ? `an operator's password needs at least ${OPERATOR_PASSWORD_LENGTH_MIN} characters`
    : null;
