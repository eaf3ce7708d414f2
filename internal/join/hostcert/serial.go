package hostcert

import "time"

// A roster's serial follows the clock, so that a change also reaches hosts that are ahead of a disk that was rolled back.
// It is in Unix milliseconds until the first recovery. From then on its high bits are the time of the last recovery, its
// era, and the low bits count the seconds since. So no edit by servers that a recovery has left out outranks it, and
// releases that only compare serials agree.
const (
	eraShift   = 32
	eraSeconds = 4       // the unit in which 31 bits last for 270 years
	firstEra   = 1 << 12 // milliseconds stay below it for 550 years
)

// BeginEra is part of the Edit by which a recovery replaces the roster's writers.
func (r *Roster) BeginEra() {
	r.Serial = max(r.Serial>>eraShift+1, time.Now().Unix()/eraSeconds, firstEra) << eraShift
	r.ClientSerial = r.Serial
}

// EraBegan is the time of the last recovery that has begun an era, or zero.
func (r *Roster) EraBegan() time.Time {
	if era := r.Serial >> eraShift; era >= firstEra {
		return time.Unix(era*eraSeconds, 0)
	}
	return time.Time{}
}

func nextSerial(last int64) int64 {
	now := time.Now()
	if era := last >> eraShift; era >= firstEra {
		return max(last+1, era<<eraShift+now.Unix()-era*eraSeconds)
	}
	return max(last+1, now.UnixMilli())
}
