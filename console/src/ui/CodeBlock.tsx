// Code or YAML to read.
import classes from "./ui.module.css";

export function CodeBlock({ children }: { children: string }) {
  return <pre className={classes.code}>{children}</pre>;
}
