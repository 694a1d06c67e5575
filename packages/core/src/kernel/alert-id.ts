/** The id of an alert is RULE:SUBJECT. */

/** Of the one alert that stands for all further subjects of a rule. */
export const overflowSubject = "+more";

export const alertId = (rule: string, subject: string): string => `${rule}:${subject}`;

export const ruleOf = (id: string): string => id.slice(0, id.indexOf(":"));

export const subjectOf = (id: string): string => id.slice(id.indexOf(":") + 1);
