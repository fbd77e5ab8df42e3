import { idKindOf } from '../../../src/core/parameters/references.ts';
import type { Parameter } from '../data/job-types.ts';
import { useWords } from '../data/settings.tsx';
import { useTopology } from '../data/topology.ts';

/** Id of the `ClusterList` of the page. */
const clusterListId = 'clusters';

/** Suggests clusters by name where their ids are entered. */
export function ClusterList() {
  const { data } = useTopology();
  return (
    <datalist id={clusterListId}>
      {data?.clusters.map(({ cluster_id: id, nick_name: name }) => (
        <option key={id} value={id}>
          {name}
        </option>
      ))}
    </datalist>
  );
}

interface FieldProps {
  readonly parameter: Parameter;
  readonly value: string;
  readonly onChange: (value: string) => void;
}

export function ParameterField({ parameter, value, onChange }: FieldProps) {
  const words = useWords();
  const { name, description, required, input } = parameter;
  const notes = { list: words.order.list, json: words.order.json }[input.kind as 'list' | 'json'];
  return (
    <label className="field">
      <span className="field-name">
        {name.replaceAll('_', ' ')}
        {required && <span aria-hidden="true"> *</span>}
      </span>
      <Input parameter={parameter} value={value} onChange={onChange} />
      <span className="quiet">
        {description}
        {notes === undefined ? '' : ` (${notes})`}
      </span>
    </label>
  );
}

function Input({ parameter, value, onChange }: FieldProps) {
  const words = useWords();
  const { input, required, secret, example } = parameter;
  const common = { value, required };
  switch (input.kind) {
    case 'choice':
      return <Choice {...common} choices={input.words.map((word) => [word, word])} onChange={onChange} />;
    case 'flag':
      return (
        <Choice
          {...common}
          choices={[
            ['1', words.order.yes],
            ['0', words.order.no],
          ]}
          onChange={onChange}
        />
      );
    case 'number':
      return (
        <input
          {...common}
          type="number"
          min={input.minimum}
          max={input.maximum}
          step="any"
          placeholder={example}
          onChange={(event) => onChange(event.target.value)}
        />
      );
    case 'json':
      return <textarea {...common} rows={3} onChange={(event) => onChange(event.target.value)} />;
    case 'list':
    case 'text':
      return (
        <input
          {...common}
          type={secret ? 'password' : 'text'}
          list={idKindOf(parameter.name) === 'cluster' ? clusterListId : undefined}
          autoComplete={secret ? 'new-password' : 'off'}
          placeholder={secret ? '' : example}
          onChange={(event) => onChange(event.target.value)}
        />
      );
  }
}

interface ChoiceProps {
  readonly value: string;
  readonly required: boolean;
  readonly choices: readonly (readonly [value: string, text: string])[];
  readonly onChange: (value: string) => void;
}

function Choice({ choices, onChange, ...common }: ChoiceProps) {
  const words = useWords();
  return (
    <select {...common} onChange={(event) => onChange(event.target.value)}>
      <option value="">{words.order.unset}</option>
      {choices.map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
}
