import { useQuery } from '@tanstack/react-query';
import { parameterHelp, parameterTitle } from '../../../src/base/core/titles/plain-words.ts';
import { idKindOf } from '../../../src/base/core/parameters/references.ts';
import { savedText } from '../../../src/base/core/saved-text.ts';
import type { Parameter } from '../data/job-types.ts';
import { topologyQuery } from '../data/queries.ts';
import { useSettings, useWords } from '../data/settings.tsx';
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
  /** The value of the form's cluster, whose shards and compute nodes are offered. */
  readonly cluster: string;
  readonly onChange: (value: string) => void;
}

export function ParameterField(props: FieldProps) {
  const { words, language } = useSettings();
  const { parameter } = props;
  const { required, input } = parameter;
  const choices = input.kind === 'choice' ? input.words : [];
  const help = parameterHelp({ ...parameter, isFlag: input.kind === 'flag', choices }, language);
  const notation = input.kind === 'list' || input.kind === 'json' ? ` (${words.order[input.kind]})` : '';
  return (
    <label className="field">
      <span className="field-name">
        {parameterTitle(parameter, language)}
        {required && <span aria-hidden="true"> *</span>}
      </span>
      {input.kind === 'reference' ? (
        <Reference {...props} input={input} />
      ) : (
        <Input {...props} input={input} />
      )}
      <span className="quiet">{help + notation}</span>
    </label>
  );
}

type ReferenceInput = Extract<Parameter['input'], { readonly kind: 'reference' }>;

/** A cluster, shard or compute node, chosen by its name. */
function Reference({
  parameter,
  input,
  value,
  cluster,
  onChange,
}: FieldProps & { readonly input: ReferenceInput }) {
  const words = useWords();
  const whole = input.to !== 'cluster' && /^\d{1,9}$/.test(cluster) ? Number(cluster) : null;
  const { clusters = [] } = useQuery(topologyQuery(whole)).data ?? {};
  const own = clusters.find(({ cluster_id: id }) => id === whole);
  const offered: Readonly<Record<ReferenceInput['to'], ChoiceProps['choices']>> = {
    cluster: [
      ...clusters.map((one) => [String(one.cluster_id), one.nick_name || one.cluster_name] as const),
      ...(input.metadata ? [['-1', words.job.metadata] as const] : []),
      ...(input.all ? [['all', words.order.allClusters] as const] : []),
    ],
    shard: own?.shards.map((shard) => [String(shard.shard_id), shard.shard_name] as const) ?? [],
    comp: own?.comps.map((comp) => [String(comp.comp_id), comp.comp_name] as const) ?? [],
  };
  return (
    <Choice
      value={value}
      required={parameter.required}
      choices={offered[input.to]}
      empty={input.to !== 'cluster' && cluster === '' ? words.order.clusterFirst : words.order.unset}
      onChange={onChange}
    />
  );
}

function Input({
  parameter,
  input,
  value,
  onChange,
}: FieldProps & { readonly input: Exclude<Parameter['input'], ReferenceInput> }) {
  const words = useWords();
  const { name, required, secret, example } = parameter;
  const common = { value, required };
  switch (input.kind) {
    case 'choice':
      return (
        <Choice
          {...common}
          choices={input.words.map((word) => [word, words.choice(name, word)])}
          onChange={onChange}
        />
      );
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
    case 'document':
      return <DocumentInput {...common} onChange={onChange} />;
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

/** A text with many lines, typed or taken from a file. */
function DocumentInput({ onChange, ...common }: Pick<ChoiceProps, 'value' | 'required' | 'onChange'>) {
  const words = useWords();
  const load = async (file: File | undefined): Promise<void> => {
    if (file !== undefined) onChange(savedText(new Uint8Array(await file.arrayBuffer())));
  };
  return (
    <>
      <textarea
        {...common}
        rows={common.required ? 16 : 4}
        wrap="off"
        spellCheck={false}
        onChange={(event) => onChange(event.target.value)}
      />
      <input
        type="file"
        aria-label={words.order.fromFile}
        onChange={(event) => void load(event.target.files?.[0])}
      />
    </>
  );
}

interface ChoiceProps {
  readonly value: string;
  readonly required: boolean;
  readonly choices: readonly (readonly [value: string, text: string])[];
  /** The text for no value. */
  readonly empty?: string;
  readonly onChange: (value: string) => void;
}

function Choice({ choices, empty, onChange, ...common }: ChoiceProps) {
  const words = useWords();
  // A link may bring any value. The form must show what it would send.
  const isOffered = common.value === '' || choices.some(([value]) => value === common.value);
  return (
    <select {...common} onChange={(event) => onChange(event.target.value)}>
      <option value="">{empty ?? words.order.unset}</option>
      {!isOffered && <option>{common.value}</option>}
      {choices.map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
}
