/** Released constants. Today the table of features holds these levels. */
export const agentLevelFirst = 3;
export const namesLevel = 4;
export const alertsLevel = 5;
