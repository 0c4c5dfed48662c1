// The controls inside a sentence: a button, a button with a panel, a menu of choices, and a text field.
import { Menu, Popover } from "@mantine/core";
import { Check, ChevronDown, type LucideIcon } from "lucide-react";
import { type ComponentProps, Fragment, type ReactNode, useId, useRef, useState } from "react";
import type { Edit } from "../context";
import classes from "./Inputs.module.css";

interface TokenProps extends ComponentProps<"button"> {
  /** What the control chooses. It is read out before the current choice. */
  label?: string;
  text: string;
  tone?: "subject" | "value" | "quiet" | "action";
  icon?: LucideIcon;
  /** Nothing is chosen yet, and `text` says what to choose. */
  unfilled?: boolean;
}

export function Token({
  label,
  text,
  tone,
  icon: Icon,
  unfilled,
  className: _,
  ...button
}: TokenProps) {
  return (
    <button
      type="button"
      aria-label={label && `${label}: ${text}`}
      {...button}
      className={classes.token}
      data-tone={tone}
      data-unfilled={unfilled || undefined}
    >
      {Icon && <Icon size={14} />}
      <span>{text}</span>
      {tone !== "action" && tone !== "subject" && tone !== "value" && <ChevronDown size={12} />}
    </button>
  );
}

interface PanelProps extends Omit<TokenProps, "children"> {
  width?: number;
  children(close: () => void): ReactNode;
}

/** A token that opens a panel. The panel is mounted only while it is open. */
export function TokenPanel({ width = 300, children, ...token }: PanelProps) {
  const [opened, setOpened] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  function close() {
    setOpened(false);
    button.current?.focus({ preventScroll: true });
  }
  return (
    <Popover
      opened={opened}
      onChange={setOpened}
      position="bottom-start"
      offset={4}
      width={width}
      trapFocus
      closeOnEscape={false}
      transitionProps={{ duration: 0 }}
    >
      <Popover.Target>
        <Token {...token} ref={button} onClick={() => setOpened(!opened)} />
      </Popover.Target>
      <Popover.Dropdown
        p={0}
        mah={380}
        display="flex"
        style={{ flexDirection: "column" }}
        onKeyDown={(event) => event.key === "Escape" && !event.nativeEvent.isComposing && close()}
      >
        {children(close)}
      </Popover.Dropdown>
    </Popover>
  );
}

export interface Choice<V> {
  value: V;
  text: string;
  /** Starts a section; an empty string draws only a line. */
  section?: string;
}

interface ChoiceProps<V> extends Pick<TokenProps, "label" | "text" | "tone" | "icon"> {
  /** Called when the menu opens, so that a closed menu costs nothing. */
  choices(): Choice<V>[];
  isChosen(value: V): boolean;
  onChange(value: V): void;
}

export function TokenMenu<V>({
  choices,
  isChosen,
  onChange,
  tone = "quiet",
  ...token
}: ChoiceProps<V>) {
  const [opened, setOpened] = useState(false);
  return (
    <Menu
      opened={opened}
      onChange={setOpened}
      position="bottom-start"
      offset={4}
      transitionProps={{ duration: 0 }}
    >
      <Menu.Target>
        <Token {...token} tone={tone} />
      </Menu.Target>
      <Menu.Dropdown mah="min(420px, 60vh)" style={{ overflowY: "auto" }}>
        {opened &&
          choices().map(({ value, text, section }, index) => (
            <Fragment key={text}>
              {section ? (
                <Menu.Label>{section}</Menu.Label>
              ) : (
                section === "" && index > 0 && <Menu.Divider />
              )}
              <Menu.Item
                aria-current={isChosen(value) || undefined}
                rightSection={
                  <Check size={14} visibility={isChosen(value) ? undefined : "hidden"} />
                }
                onClick={() => onChange(value)}
              >
                {text}
              </Menu.Item>
            </Fragment>
          ))}
      </Menu.Dropdown>
    </Menu>
  );
}

interface SelectProps<V extends string> {
  label: string;
  value: V;
  values: readonly V[];
  words(value: V): string;
  onChange(value: V): void;
  tone?: TokenProps["tone"];
}

/** A menu over a fixed list of names. */
export function TokenSelect<V extends string>({ value, values, words, ...rest }: SelectProps<V>) {
  return (
    <TokenMenu
      {...rest}
      text={words(value)}
      choices={() => values.map((each) => ({ value: each, text: words(each) }))}
      isChosen={(each) => each === value}
    />
  );
}

interface InputProps {
  label: string;
  value: string;
  onChange: Edit<string>;
  type?: "text" | "number" | "date";
  invalid?: boolean;
  onFocus?(): void;
}

/** A field that is as wide as its text. It keeps whatever is typed, valid or not. */
export function TokenInput({
  label,
  value,
  onChange,
  type = "text",
  invalid,
  onFocus,
}: InputProps) {
  const typing = useId();
  const [composing, setComposing] = useState<string>();
  const shown = composing ?? value;
  const columns = [...shown].reduce((sum, letter) => sum + (letter > "\u2e7f" ? 2 : 1), 0);
  function commit(text: string) {
    setComposing(undefined);
    onChange(text, { typing });
  }
  return (
    <input
      className={classes.input}
      style={
        type === "date"
          ? undefined
          : { width: `calc(${Math.max(type === "text" ? 10 : 3, columns)}ch + 20px)` }
      }
      type={type === "date" ? "date" : "text"}
      max={type === "date" ? "9999-12-31" : undefined}
      inputMode={type === "number" ? "decimal" : undefined}
      autoComplete="off"
      aria-label={label}
      aria-invalid={(invalid && value !== "") || undefined}
      data-unfilled={value === "" || invalid || undefined}
      value={shown}
      onChange={({ currentTarget, nativeEvent }) =>
        (nativeEvent as InputEvent).isComposing
          ? setComposing(currentTarget.value)
          : commit(currentTarget.value)
      }
      onCompositionEnd={(event) => commit(event.currentTarget.value)}
      onFocus={(event) => {
        if (type === "number") event.currentTarget.select();
        onFocus?.();
      }}
    />
  );
}

/** One line of controls and words, which wraps. */
export function Sentence({ children }: { children: ReactNode }) {
  return <div className={classes.sentence}>{children}</div>;
}

/** Controls that stay on one line if they fit. */
export function Phrase({ children }: { children: ReactNode }) {
  return <span className={classes.phrase}>{children}</span>;
}
