//! A watch channel whose receivers wake in the order in which they began to wait: tokio's shuffles
//! them.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Poll, Waker};

use openraft_rt::watch::{RecvError, SendError, Watch, WatchReceiver, WatchSender};
use openraft_rt::{OptionalSend, OptionalSync};
use parking_lot::{Mutex, RecursiveRwLock, RecursiveRwLockReadGuard};

/// openraft's `Watch` implementation for this channel.
pub(crate) struct InOrder;

/// The sending half of the channel.
pub(crate) struct Sender<T>(Arc<Shared<T>>);

/// The receiving half of the channel.
pub(crate) struct Receiver<T> {
    shared: Arc<Shared<T>>,
    /// The last version that was marked as seen.
    seen: u64,
}

struct Shared<T> {
    value: RecursiveRwLock<T>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    version: u64,
    senders: usize,
    receivers: usize,
    waiting: Vec<Waker>,
}

impl<T> Shared<T> {
    /// Marks the value as changed, and wakes the receivers.
    fn announce(&self) {
        self.state.lock().version += 1;
        self.wake();
    }

    fn wake(&self) {
        let waiting = std::mem::take(&mut self.state.lock().waiting);
        waiting.into_iter().for_each(Waker::wake);
    }
}

impl Watch for InOrder {
    type Sender<T: OptionalSend + OptionalSync> = Sender<T>;
    type Receiver<T: OptionalSend + OptionalSync> = Receiver<T>;
    type Ref<'a, T: OptionalSend + 'a> = RecursiveRwLockReadGuard<'a, T>;

    fn channel<T: OptionalSend + OptionalSync>(init: T) -> (Self::Sender<T>, Self::Receiver<T>) {
        let state = State {
            senders: 1,
            ..State::default()
        };
        let sender = Sender(Arc::new(Shared {
            value: RecursiveRwLock::new(init),
            state: Mutex::new(state),
        }));
        let receiver = Receiver::new(&sender.0);
        (sender, receiver)
    }
}

impl<T> Receiver<T> {
    /// Creates a receiver for which the current value counts as seen.
    fn new(shared: &Arc<Shared<T>>) -> Self {
        let mut state = shared.state.lock();
        state.receivers += 1;
        Self {
            shared: shared.clone(),
            seen: state.version,
        }
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        self.0.state.lock().senders += 1;
        Self(self.0.clone())
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        self.0.state.lock().senders -= 1;
        self.0.wake();
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        let mut clone = Self::new(&self.shared);
        clone.seen = self.seen;
        clone
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        self.shared.state.lock().receivers -= 1;
    }
}

impl<T: OptionalSend + OptionalSync> WatchSender<InOrder, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        if self.0.state.lock().receivers == 0 {
            return Err(SendError(value));
        }
        *self.0.value.write() = value;
        self.0.announce();
        Ok(())
    }

    fn send_if_modified<F>(&self, modify: F) -> bool
    where
        F: FnOnce(&mut T) -> bool,
    {
        let is_modified = modify(&mut self.0.value.write());
        if is_modified {
            self.0.announce();
        }
        is_modified
    }

    fn borrow_watched(&self) -> RecursiveRwLockReadGuard<'_, T> {
        self.0.value.read()
    }

    fn subscribe(&self) -> Receiver<T> {
        Receiver::new(&self.0)
    }
}

impl<T: OptionalSend + OptionalSync> WatchReceiver<InOrder, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        poll_fn(|context| {
            let mut state = self.shared.state.lock();
            if self.seen != state.version {
                self.seen = state.version;
                return Poll::Ready(Ok(()));
            }
            if state.senders == 0 {
                return Poll::Ready(Err(RecvError(())));
            }
            let waker = context.waker();
            if !state.waiting.iter().any(|known| known.will_wake(waker)) {
                state.waiting.push(waker.clone());
            }
            Poll::Pending
        })
        .await
    }

    fn borrow_watched(&self) -> RecursiveRwLockReadGuard<'_, T> {
        self.shared.value.read()
    }

    fn borrow_and_update(&mut self) -> RecursiveRwLockReadGuard<'_, T> {
        let value = self.shared.value.read();
        self.seen = self.shared.state.lock().version;
        value
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[test]
    fn a_receiver_hears_of_each_change_once_and_of_the_end() {
        let (sender, mut receiver) = InOrder::channel(1);
        assert_eq!(receiver.changed().now_or_never(), None);
        assert!(sender.send(2).is_ok());
        let mut late = sender.subscribe();
        assert_eq!(receiver.changed().now_or_never(), Some(Ok(())));
        assert_eq!(*receiver.borrow_watched(), 2);
        assert_eq!(late.changed().now_or_never(), None);
        assert!(!sender.send_if_modified(|_| false));
        assert_eq!(receiver.changed().now_or_never(), None);
        assert!(sender.send_if_modified(|value| {
            *value += 1;
            true
        }));
        assert_eq!(*late.borrow_and_update(), 3);
        assert_eq!(late.changed().now_or_never(), None);
        drop(sender);
        assert_eq!(receiver.changed().now_or_never(), Some(Ok(())));
        assert_eq!(receiver.changed().now_or_never(), Some(Err(RecvError(()))));
    }

    #[test]
    fn a_value_for_nobody_is_given_back() {
        let (sender, receiver) = InOrder::channel(1);
        drop(receiver);
        assert!(sender.send(2).is_err());
        assert_eq!(*sender.borrow_watched(), 1);
    }
}
