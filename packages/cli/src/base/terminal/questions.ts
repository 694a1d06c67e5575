/** What progress must know of the questions that this process asks the user, so that it overwrites none. */

export const questions = {
  /** A list of steps that was drawn before the last one is no longer just above the cursor. */
  asked: 0,
  unanswered: 0,
};

/** Call it when something is written below the list of steps. The next list is then drawn below that, not over it. */
export const keepScreen = (): void => void (questions.asked += 1);

/** No wait speaks until the user has answered. */
export function whileAsking<A>(answer: Promise<A>): Promise<A> {
  keepScreen();
  questions.unanswered += 1;
  return answer.finally(() => (questions.unanswered -= 1));
}
