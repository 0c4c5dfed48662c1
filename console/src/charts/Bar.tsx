// A share as a thin bar. It only illustrates a number that is shown beside it.
import classes from "./charts.module.css";

/** `share` is between 0 and 1; `color` is a token such as `var(--muted)`. */
export function Bar({ share, color }: { share: number; color?: string }) {
  const width = share > 0 ? `max(2px, ${Math.min(share, 1) * 100}%)` : 0;
  return (
    <div className={classes.track} aria-hidden>
      <div className={classes.fill} style={{ width, background: color }} />
    </div>
  );
}
