import { AlertDialog } from '@base-ui/react/alert-dialog';
import { useMutation } from '@tanstack/react-query';
import { originOf } from '../../../../src/features/activity/core/activity-text.ts';
import { client } from '../../data/client.ts';
import { useWords } from '../../data/settings.tsx';
import { Problem } from '../../parts/notices.tsx';
import { SessionQuery, type Intent } from './session-parts.tsx';

interface ConfirmProps {
  readonly cluster: number;
  readonly intent: Intent;
  readonly onClose: (isDone: boolean) => void;
}

/** Asks before a session is cancelled or ended. It keeps its session while the list behind it changes. */
export function ConfirmSignal({ cluster, intent: { session, how }, onClose }: ConfirmProps) {
  const { sessions } = useWords();
  const words = sessions.signals[how];
  const { mutate, error, isPending } = useMutation({
    mutationFn: () => client.signalSession(cluster, session.id, how),
    onSuccess: () => onClose(true),
  });
  return (
    <AlertDialog.Root open onOpenChange={() => onClose(false)}>
      <AlertDialog.Portal>
        <AlertDialog.Backdrop className="backdrop" />
        <AlertDialog.Popup className="popup confirm-signal">
          <AlertDialog.Title>{words.label(session.session)}</AlertDialog.Title>
          <p className="quiet">{originOf(session).join(' · ')}</p>
          <SessionQuery session={session} />
          <AlertDialog.Description>{words.effect}</AlertDialog.Description>
          <div role="alert">{error !== null && <Problem error={error} title={words.failed} />}</div>
          <div className="buttons">
            <AlertDialog.Close>{sessions.keep}</AlertDialog.Close>
            <button type="button" className="danger" disabled={isPending} onClick={() => mutate()}>
              {words.confirm}
            </button>
          </div>
        </AlertDialog.Popup>
      </AlertDialog.Portal>
    </AlertDialog.Root>
  );
}
