/** The instances that an imagined service needs: a daily wave, a ripple, and two and a half times as many for the first two minutes of each hour. */
export const hourlyBursts = (minute: number): number =>
  (4 + Math.sin((2 * Math.PI * minute) / 1_440) + 0.3 * Math.sin(minute ** 2)) * (minute % 60 < 2 ? 2.5 : 1);
