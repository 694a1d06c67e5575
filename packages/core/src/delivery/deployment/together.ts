/** Services that are released together are taken back together. A person needs to know which of them has failed. */
const opening = "it was released together with ";

export const takenAlongBy = (id: string): string => `${opening}${id}, which did not complete`;

export const isTakenAlong = (reason: string): boolean => reason.startsWith(opening);

/** The reason for the others, given those that have ended badly. */
export function takenAlongReason(
  lost: readonly { readonly id: string; readonly row: { readonly reason: string } }[],
): string | undefined {
  const cause = lost.find(({ row }) => !isTakenAlong(row.reason)) ?? lost[0];
  return cause && takenAlongBy(cause.id);
}
