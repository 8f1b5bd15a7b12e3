/** Calls an operation of a node, with a form that is made of its input's JSON Schema. The node checks the input, as for any caller. */
import { useState } from "preact/hooks";
import type { ServedOperation } from "../../../../tree/node/options/contract.js";
import { type Schema, shapeOf } from "../../../observe/schemas.js";
import { ActionButton, Field } from "../parts/action.js";
import { PayloadView } from "../parts/reading.js";

interface Input {
  readonly name: string;
  readonly schema: Schema;
  /** Absent for a whole input, of which JSON Schema does not say it. */
  readonly isRequired?: boolean;
}

export function CommandButton({ path, operations }: { path: string; operations: readonly ServedOperation[] }) {
  const params = (form: FormData) => {
    const command = form.get("command") as string;
    return { path, name: command, input: inputOf(schemaOf(operations, command), form) };
  };
  return (
    <ActionButton
      name="node.command"
      label="Call"
      target={path}
      params={params}
      asksReason={false}
      whyNot={operations.length === 0 ? "it serves no operation" : ""}
      result={({ result }) => <PayloadView payload={result} />}
    >
      <Fields operations={operations} />
    </ActionButton>
  );
}

function Fields({ operations }: { operations: readonly ServedOperation[] }) {
  const [chosen, choose] = useState(operations[0]?.command ?? "");
  return (
    <>
      <Field label="Operation">
        <select name="command" onChange={({ currentTarget }) => choose(currentTarget.value)}>
          {operations.map(({ command }) => (
            <option key={command}>{command}</option>
          ))}
        </select>
      </Field>
      {inputsOf(schemaOf(operations, chosen)).map((input) => (
        <Field
          key={`${chosen} ${input.name}`}
          label={
            <>
              {input.name} <span class="muted">{hintOf(input)}</span>
            </>
          }
        >
          <Control {...input} />
        </Field>
      ))}
    </>
  );
}

function Control({ name, schema, isRequired }: Input) {
  const common = { name: `.${name}`, required: isRequired };
  const choices = schema.type === "boolean" ? [true, false] : schema.enum;
  if (choices !== undefined) {
    const options = choices.map((choice, place) => (
      <option key={place} value={JSON.stringify(choice)}>
        {String(choice)}
      </option>
    ));
    return (
      <select {...common}>
        <option value="" />
        {options}
      </select>
    );
  }
  if (schema.type === "string") return <input name={common.name} autocomplete="off" />;
  if (isNumber(schema)) return <input {...common} type="number" step={schema.type === "integer" ? 1 : "any"} />;
  const shape = shapeOf(schema);
  return <textarea {...common} spellcheck={false} placeholder={shape === "JSON" ? shape : `JSON: ${shape}`} />;
}

function hintOf({ schema, isRequired }: Input): string {
  const need =
    schema.default === undefined ? isRequired === false && "optional" : `default: ${JSON.stringify(schema.default)}`;
  return [schema.description, need].filter(Boolean).join(" · ");
}

function schemaOf(operations: readonly ServedOperation[], chosen: string): Schema {
  return operations.find(({ command }) => command === chosen)?.input ?? {};
}

/** One for each property of an object; for anything else, one for the whole. */
function inputsOf(whole: Schema): readonly Input[] {
  const { properties, required = [] } = whole;
  if (properties === undefined) return [{ name: "Input", schema: whole }];
  return Object.entries(properties).map(([name, schema]) => ({ name, schema, isRequired: required.includes(name) }));
}

function inputOf(schema: Schema, form: FormData): unknown {
  const values = inputsOf(schema).map((input) => [input.name, valueOf(input, form.get(`.${input.name}`) as string)]);
  return schema.properties === undefined ? values[0]?.[1] : Object.fromEntries(values);
}

function valueOf({ name, schema, isRequired }: Input, text: string): unknown {
  if (text === "" && !isRequired) return undefined;
  if (schema.type === "string" && schema.enum === undefined) return text;
  try {
    return isNumber(schema) ? Number(text) : JSON.parse(text);
  } catch (cause) {
    throw new Error(`${name} must be JSON, such as {"a": 1} or "text", got ${text}`, { cause });
  }
}

function isNumber({ type }: Schema): boolean {
  return type === "number" || type === "integer";
}
