// A search field over options in sections, usable with the arrow keys. Long lists render as they scroll.
import { Checkbox, TextInput } from "@mantine/core";
import { type LucideIcon, Search } from "lucide-react";
import {
  type ComponentProps,
  type KeyboardEvent,
  memo,
  type ReactNode,
  useEffect,
  useId,
  useState,
} from "react";
import { useCommon } from "@/i18n";
import { useErrorText } from "@/i18n/errors";
import { useT } from "../texts";
import classes from "./OptionList.module.css";

export interface Option {
  key: string;
  label: string;
  section?: string;
  icon?: LucideIcon;
  hint?: string;
  /** Shown at the right, such as a number of people. */
  note?: string;
  title?: string;
  /** Set in a list from which several options can be chosen. */
  checked?: boolean;
}

export type RowProps = ComponentProps<"div">;

interface Props<O extends Option> {
  label: string;
  placeholder?: string;
  search: string;
  onSearch(search: string): void;
  options: O[];
  onPick(option: O): void;
  loading?: boolean;
  error?: unknown;
  autoFocus?: boolean;
  /** Shown between the search field and the options. */
  header?: ReactNode;
  renderRow?(option: O, props: RowProps): ReactNode;
}

const PAGE = 80;

function sections<O extends Option>(options: O[]): O[][] {
  const runs: O[][] = [];
  for (const option of options) {
    const run = runs.at(-1);
    if (run && run[0]?.section === option.section) run.push(option);
    else runs.push([option]);
  }
  return runs;
}

export function OptionList<O extends Option>(props: Props<O>) {
  const { label, search, onSearch, options, onPick, renderRow } = props;
  const [t, common, errorText, id] = [useT(), useCommon(), useErrorText(), useId()];
  // Text that an input method is still composing is shown, but not searched for.
  const [composing, setComposing] = useState<string>();
  const [activeKey, setActiveKey] = useState<string>();
  const [limit, setLimit] = useState(PAGE);
  const activeIndex = Math.max(
    0,
    options.findIndex((option) => option.key === activeKey),
  );
  const active = options[activeIndex];
  const shown = options.slice(0, Math.max(limit, activeIndex + 2));
  const activeId = `${id}-active`;

  useEffect(() => {
    if (activeKey !== undefined)
      document.getElementById(activeId)?.scrollIntoView({ block: "nearest" });
  }, [activeKey, activeId]);

  function searchFor(text: string) {
    setComposing(undefined);
    setActiveKey(undefined);
    setLimit(PAGE);
    onSearch(text);
  }
  function onKeyDown(event: KeyboardEvent) {
    // Safari ends the composition before the Enter that confirms it, and marks that key with 229.
    if (event.nativeEvent.isComposing || event.keyCode === 229) return;
    const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
    if (step) setActiveKey(options[activeIndex + step]?.key ?? active?.key);
    else if (event.key !== "Enter") return;
    else if (active) onPick(active);
    event.preventDefault();
  }
  function row(option: O) {
    const rowProps: RowProps & { "data-active"?: boolean } = {
      id: option === active ? activeId : undefined,
      role: "option",
      "aria-selected": option.checked ?? option === active,
      "data-active": option === active || undefined,
      className: classes.option,
      title: option.title ?? option.label,
      // The search field keeps the focus.
      onMouseDown: (event) => event.preventDefault(),
      onClick: () => onPick(option),
      children: (
        <OptionContent
          icon={option.icon}
          label={option.label}
          hint={option.hint}
          note={option.note}
          checked={option.checked}
        />
      ),
    };
    return renderRow ? renderRow(option, rowProps) : <div key={option.key} {...rowProps} />;
  }
  const nothing = search ? t("picker.noMatch", { search }) : t("picker.nothing");

  return (
    <div className={classes.root}>
      <TextInput
        className={classes.search}
        leftSection={<Search size={16} />}
        role="combobox"
        aria-label={props.placeholder ?? label}
        aria-expanded={options.length > 0}
        aria-controls={id}
        aria-activedescendant={active && activeId}
        autoComplete="off"
        autoFocus={props.autoFocus}
        data-autofocus
        maxLength={200}
        placeholder={props.placeholder ?? common("search")}
        value={composing ?? search}
        onChange={({ currentTarget, nativeEvent }) =>
          (nativeEvent as InputEvent).isComposing
            ? setComposing(currentTarget.value)
            : searchFor(currentTarget.value)
        }
        onCompositionEnd={(event) => searchFor(event.currentTarget.value)}
        onKeyDown={onKeyDown}
      />
      {props.header}
      <div
        id={id}
        role="listbox"
        aria-label={label}
        aria-multiselectable={options.some((option) => option.checked !== undefined) || undefined}
        hidden={options.length === 0}
        tabIndex={-1}
        className={classes.scroller}
        onScroll={({ currentTarget: list }) => {
          if (list.scrollTop + 2 * list.clientHeight > list.scrollHeight)
            setLimit(shown.length + PAGE);
        }}
      >
        {sections(shown).map((run) => (
          // biome-ignore lint/a11y/useSemanticElements: a listbox can contain only groups and options
          <div key={run[0]?.key} role="group" aria-label={run[0]?.section}>
            {run[0]?.section && (
              <div aria-hidden className={classes.heading}>
                {run[0].section}
              </div>
            )}
            {run.map(row)}
          </div>
        ))}
      </div>
      {(options.length === 0 || !!props.error) && (
        <div role="status" className={classes.status}>
          {props.error ? errorText(props.error) : props.loading ? common("loading") : nothing}
        </div>
      )}
    </div>
  );
}

const OptionContent = memo(function OptionContent({
  icon: Icon,
  label,
  hint,
  note,
  checked,
}: Pick<Option, "icon" | "label" | "hint" | "note" | "checked">) {
  return (
    <>
      {checked !== undefined && <Checkbox.Indicator checked={checked} size="xs" />}
      {Icon && <Icon size={16} />}
      <span className={classes.label}>
        <span>{label}</span>
        {hint && <span className={classes.hint}>{hint}</span>}
      </span>
      {note && <span className={classes.note}>{note}</span>}
    </>
  );
});
